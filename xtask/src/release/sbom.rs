//! The list of a binary's contents in CycloneDX 1.6, which scanners for vulnerabilities and licences read.
//!
//! It has no serial number, and its time is that of the commit, so that it is the same for each build.

use super::contents::{Libraries, Package};
use super::{Program, Release};
use crate::failure::Failure;
use crate::files;

pub(super) fn write(release: &Release<'_>, program: &Program, libraries: &Libraries) -> Result<(), Failure> {
    let version = release.version;
    let architecture = program.architecture.name;
    let package = |name: &str, version: &str, licence: &str| Package {
        name: name.to_string(),
        version: version.to_string(),
        licence: licence.to_string(),
    };
    let pins = &release.tools.pins;
    let runtimes = [
        package("rust-std", pins.get("rustup", "rust")?.value, "MIT OR Apache-2.0"),
        package("zig-runtime", pins.get("pypi", "ziglang")?.value, "MIT AND Apache-2.0 WITH LLVM-exception"),
    ];
    let crates = libraries.crates.iter().map(|library| ("cargo", &library.package, Some(library.checksum.as_str())));
    let page = libraries.page.iter().map(|package| ("npm", package, None));
    let others = libraries.c_libraries.iter().chain(&runtimes).map(|package| ("generic", package, None));
    let all: Vec<_> = crates.chain(page).chain(others).collect();
    let components = all.iter().map(|(origin, package, checksum)| component("library", origin, package, *checksum));
    let components = components.collect::<Vec<_>>().join(",\n    ");
    let references = all.iter().map(|(origin, package, _)| quoted(&purl(origin, package)));
    let references = references.collect::<Vec<_>>().join(", ");

    let ours = package("outrigger", version, "Apache-2.0");
    let application = component("application", "generic", &ours, Some(&files::sha256(&program.binary)?));
    let date = &release.checkout.date;
    let commit = &release.checkout.commit;
    let reference = purl("generic", &ours);
    let text = format!(
        r#"{{
  "bomFormat": "CycloneDX",
  "specVersion": "1.6",
  "version": 1,
  "metadata": {{
    "timestamp": "{date}",
    "component": {application},
    "properties": [{{"name": "outrigger:commit", "value": "{commit}"}}, {{"name": "outrigger:architecture", "value": "{architecture}"}}]
  }},
  "components": [
    {components}
  ],
  "dependencies": [{{"ref": "{reference}", "dependsOn": [{references}]}}]
}}
"#
    );
    files::write(&release.out.join(format!("outrigger-{version}-linux-{architecture}.cdx.json")), &text)
}

fn component(kind: &str, origin: &str, package: &Package, checksum: Option<&str>) -> String {
    let [purl, name, version, licence] =
        [&purl(origin, package), &package.name, &package.version, &package.licence].map(|text| quoted(text));
    let hashes = checksum.map(|sum| format!(r#", "hashes": [{{"alg": "SHA-256", "content": "{sum}"}}]"#));
    format!(
        r#"{{"type": "{kind}", "bom-ref": {purl}, "name": {name}, "version": {version}, "purl": {purl}, "licenses": [{{"expression": {licence}}}]{}}}"#,
        hashes.unwrap_or_default()
    )
}

/// The package URL, in which the `@` of an npm scope and the `+` of a version are escaped.
pub(super) fn purl(origin: &str, package: &Package) -> String {
    format!("pkg:{origin}/{}@{}", package.name.replace('@', "%40"), package.version.replace('+', "%2B"))
}

/// A JSON string. Names, versions and licences have no control characters.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}
