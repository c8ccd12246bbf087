//! Reads a `Cargo.toml`. `cargo metadata` would not do: it reports neither lines nor what a member inherits.

use toml_edit::{Document, Item};

/// A parsed manifest. One that is not valid TOML has no keys.
#[derive(Debug)]
pub(crate) struct Manifest(Option<Document<String>>);

/// What a dependency is needed for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DependencyKind {
    /// The product, or a build script.
    Product,
    /// Tests only.
    Tests,
}

/// One line under a table of dependencies.
#[derive(Debug)]
pub(crate) struct Dependency {
    /// The name of the crate.
    pub(crate) name: String,
    /// What it is needed for.
    pub(crate) kind: DependencyKind,
    /// Whether it says `workspace = true`, and nothing else that belongs in the root manifest.
    pub(crate) is_inherited: bool,
    /// Whether it has the key `package`.
    pub(crate) is_renamed: bool,
    /// From 1.
    pub(crate) line: usize,
}

impl Manifest {
    pub(crate) fn parse(text: &str) -> Manifest {
        Manifest(text.parse().ok())
    }

    /// Looks up a dotted path, such as `package.name`.
    pub(crate) fn get(&self, path: &str) -> Option<&Item> {
        path.split('.').try_fold(self.0.as_ref()?.as_item(), Item::get)
    }

    pub(crate) fn is_true(&self, path: &str) -> bool {
        self.get(path).and_then(Item::as_bool) == Some(true)
    }

    /// The strings of an array.
    pub(crate) fn list(&self, path: &str) -> Vec<String> {
        let items = self.get(path).and_then(Item::as_array).into_iter().flatten();
        items.filter_map(|item| item.as_str().map(str::to_owned)).collect()
    }

    /// The dependencies of a package, for all targets.
    pub(crate) fn dependencies(&self) -> Vec<Dependency> {
        let targets = self.get("target").and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter());
        let parents = self.0.iter().map(Document::as_item).chain(targets.map(|(_, target)| target));
        parents.flat_map(|parent| self.dependencies_in(parent)).collect()
    }

    /// The entries of `[workspace.dependencies]`.
    pub(crate) fn workspace_dependencies(&self) -> Vec<Dependency> {
        self.get("workspace").map(|workspace| self.dependencies_in(workspace)).unwrap_or_default()
    }

    fn dependencies_in(&self, parent: &Item) -> Vec<Dependency> {
        use DependencyKind::{Product, Tests};
        let text = self.0.as_ref().map_or("", Document::raw);
        let mut found = Vec::new();
        for (key, kind) in [("dependencies", Product), ("build-dependencies", Product), ("dev-dependencies", Tests)] {
            let Some(table) = parent.get(key).and_then(Item::as_table_like) else { continue };
            for (name, item) in table.iter() {
                let offset = table.key(name).and_then(|key| key.span()).map_or(0, |span| span.start);
                let has_one_key = item
                    .as_table_like()
                    .is_some_and(|keys| keys.iter().filter(|(key, value)| !is_local(kind, key, value)).count() == 1);
                found.push(Dependency {
                    name: name.to_owned(),
                    kind,
                    is_inherited: has_one_key && item.get("workspace").and_then(Item::as_bool) == Some(true),
                    is_renamed: item.get("package").is_some(),
                    line: text[..offset].matches('\n').count() + 1,
                });
            }
        }
        found
    }
}

/// Tells whether a key of a dependency has to stand in the member's own manifest.
fn is_local(kind: DependencyKind, key: &str, value: &Item) -> bool {
    match key {
        "optional" => true,
        // In the root manifest, tokio's paused clock would be compiled into the product.
        "features" if kind == DependencyKind::Tests => {
            value.as_array().is_some_and(|names| names.iter().all(|name| name.as_str() == Some("test-util")))
        }
        _ => false,
    }
}
