use super::*;

fn read(page: &str, syntax: Syntax) -> Result<Vec<String>, (usize, SyntaxError)> {
    let mut page = Page::new(page.as_bytes(), syntax);
    let mut lines = Vec::new();
    let pairs = |labels: Vec<(String, String)>| {
        labels.iter().map(|(name, value)| format!("{name}={value} ")).collect::<String>()
    };
    while let Some(line) = page.next_line().map_err(|error| (page.line_number(), error))? {
        lines.push(match line {
            Line::Metadata { keyword, name, text } => [keyword, name, text].map(String::from_utf8_lossy).join("|"),
            Line::Sample(sample) => {
                let labels = pairs(labels(sample.series).map_err(|error| (page.line_number(), error))?);
                let time = sample.time_ms.map(|time| format!(" at {time}")).unwrap_or_default();
                let exemplar =
                    exemplar(sample.exemplar).map(|(labels, read)| format!(" # {}{}", pairs(labels), read.value));
                format!("{labels}{}{time}{}", sample.value, exemplar.unwrap_or_default()).replace("__name__=", "")
            }
        });
    }
    Ok(lines)
}

#[test]
fn the_text_format_is_read_as_leniently_as_prometheus_does() {
    let page = "# HELP a The a.\n# TYPE a counter\n# other\n\na 1\r\n  b { z=\"} #\" , q=\"99.9\",e=\"\",}\tNaN 17\n\
        c:d{v=\"\\\"\\n\\\\\\d\"}-Inf\n{\"my.name\",\"my.label\"=\"1\"} 1.5e3";
    let want = [
        "HELP|a|The a.",
        "TYPE|a|counter",
        "a 1",
        "b e= q=99.9 z=} # NaN at 17",
        "c:d v=\"\n\\\\d -inf",
        "my.name my.label=1 1500",
    ];
    assert_eq!(read(page, Syntax::Text).unwrap(), want);
    assert_eq!(read("", Syntax::Text), Ok(Vec::new()));
}

#[test]
fn openmetrics_has_seconds_exemplars_and_an_end() {
    let page = "a{b=\"# {}\"} 1 17.5 # {trace_id=\"7\"} 0.25 17\nc 2 # {d=\"e\"} 3\n";
    assert_eq!(
        read(&format!("{page}# EOF\n"), Syntax::OpenMetrics).unwrap(),
        ["a b=# {} 1 at 17500 # trace_id=7 0.25", "c 2 # d=e 3"]
    );
    assert_eq!(read(page, Syntax::OpenMetrics), Err((2, SyntaxError::Truncated)));
}

#[test]
fn a_broken_line_is_named() {
    for (line, want) in [
        ("a-b 1", SyntaxError::Name),
        ("1a 1", SyntaxError::Name),
        ("<html>", SyntaxError::Value),
        ("a{b=c} 1", SyntaxError::Labels),
        ("a{b=\"1\" c=\"2\"} 1", SyntaxError::Labels),
        ("a{b=\"1\",b=\"2\"} 1", SyntaxError::RepeatedLabel),
        ("a 1 2.5", SyntaxError::Time),
        ("a 1 2 3", SyntaxError::Time),
    ] {
        assert_eq!(read(&format!("good 1\n{line}\n"), Syntax::Text), Err((2, want)), "{line}");
    }
}
