//! A dashboard as bytes. docs/formats/dashboards.md draws them.

use crate::dashboard::{Dashboard, Keyword, Overlay, Panel};
use basics::ByteReader;
use service::tenant_file::put_text;

impl Dashboard {
    /// Encodes a valid dashboard.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for text in [&self.name, &self.since, &self.environment] {
            put_text(&mut out, text);
        }
        put_small(&mut out, self.panels.len());
        for panel in &self.panels {
            put_panel(&mut out, panel);
        }
        out
    }

    /// Reads what [`Dashboard::encode`] wrote. Queries are not parsed, so a stricter parser cannot lose a dashboard.
    pub(crate) fn decode(input: &mut ByteReader<'_>) -> Option<Dashboard> {
        let name = input.text()?.to_owned();
        let since = input.text()?.to_owned();
        let environment = input.text()?.to_owned();
        Some(Dashboard { name, since, environment, panels: list(input, panel)? })
    }

    /// Identifies its content. A change that names another revision was made on an outdated copy.
    pub(crate) fn revision(&self) -> String {
        format!("{:016x}", xxhash_rust::xxh3::xxh3_64(&self.encode()))
    }
}

fn put_panel(out: &mut Vec<u8>, panel: &Panel) {
    for text in [&panel.title, &panel.query, &panel.legend] {
        put_text(out, text);
    }
    put_small(out, panel.language.position());
    put_small(out, panel.kind.position());
    out.extend([panel.width, panel.height]);
    put_small(out, panel.unit.map_or(0, |unit| unit.position() + 1));
    put_small(out, panel.order.map_or(0, |order| order.position() + 1));
    put_small(out, panel.overlays.len());
    for overlay in &panel.overlays {
        put_text(out, &overlay.query);
        put_text(out, &overlay.legend);
        out.push(u8::from(overlay.is_dashed));
    }
    put_small(out, panel.columns.len());
    for column in &panel.columns {
        put_text(out, column);
    }
}

fn put_small(out: &mut Vec<u8>, number: usize) {
    out.push(u8::try_from(number).expect("the lists of a valid dashboard are short"));
}

fn panel(input: &mut ByteReader<'_>) -> Option<Panel> {
    let title = input.text()?.to_owned();
    let query = input.text()?.to_owned();
    let legend = input.text()?.to_owned();
    let language = keyword_at(input.u8()?)?;
    let kind = keyword_at(input.u8()?)?;
    let width = input.u8()?;
    let height = input.u8()?;
    // An unknown unit or order only changes how the panel looks.
    let unit = input.u8()?.checked_sub(1).and_then(keyword_at);
    let order = input.u8()?.checked_sub(1).and_then(keyword_at);
    let overlays = list(input, overlay)?;
    let columns = list(input, |input| input.text().map(str::to_owned))?;
    Some(Panel { title, language, kind, query, width, height, unit, legend, overlays, order, columns })
}

fn overlay(input: &mut ByteReader<'_>) -> Option<Overlay> {
    let query = input.text()?.to_owned();
    let legend = input.text()?.to_owned();
    Some(Overlay { query, legend, is_dashed: input.u8()? != 0 })
}

fn list<T>(input: &mut ByteReader<'_>, read: fn(&mut ByteReader<'_>) -> Option<T>) -> Option<Vec<T>> {
    (0..input.u8()?).map(|_| read(input)).collect()
}

fn keyword_at<T: Keyword>(position: u8) -> Option<T> {
    T::ALL.get(usize::from(position)).map(|(value, _)| *value)
}
