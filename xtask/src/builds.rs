//! The two builds that all tests run from: dev with every feature, and release.
//!
//! Always true:
//! - both builds have ended before the first test starts;
//! - the release binary is that of `cargo run --release`, so neither command rebuilds what the other has built;
//! - a target folder has one variant of the dev build. It lacks Kafka until a suite first needs it, and then keeps it.
//!
//! Start at [`Builds::new`].

use std::collections::{BTreeMap, BTreeSet};

use crate::failure::Failure;
use crate::inputs::Sources;
use crate::profile::{Profile, kafka_mark};
use crate::ready::{self, Installer, Need};
use crate::suites::{Form, Programs, Step, Suite};
use crate::{files, stage};

/// Gives the dev build of this target folder the feature `kafka`, if one of these suites needs it and can run.
///
/// The features are part of every suite's fingerprint, so this comes before anything else.
pub(crate) fn choose_features(suites: &[&Suite], installer: &mut Installer) -> Result<(), Failure> {
    for suite in suites {
        for need in suite.needs {
            if let Need::KafkaClient(needs) = need
                && ready::missing(&suite.needs_in(Form::Short)).is_none()
            {
                installer.install(needs)?;
                return files::write(&kafka_mark(), "The dev build has the feature `kafka` while this file exists.\n");
            }
        }
    }
    Ok(())
}

/// What a run has to build.
#[derive(Debug, Default)]
pub(crate) struct Builds {
    pub(crate) programs: BTreeSet<Programs>,
    has_dev_binary: bool,
    has_release_binary: bool,
    /// The crates whose unit tests are part of the release build, by the name of the suite that runs them.
    pub(crate) optimised_crates: BTreeMap<&'static str, BTreeSet<String>>,
}

impl Builds {
    /// Collects what these suites run.
    pub(crate) fn new(suites: &[&Suite], sources: &Sources) -> Builds {
        let mut builds = Builds::default();
        for suite in suites {
            builds.has_release_binary |= suite.steps.iter().any(|step| matches!(step, Step::ProductCheck(..)));
            for selection in suite.selections() {
                builds.has_dev_binary |= selection.binary == Some(Profile::Dev);
                builds.has_release_binary |= selection.binary == Some(Profile::Release);
                builds.programs.insert(selection.programs);
                if selection.programs == Programs::Optimised {
                    builds.optimised_crates.insert(suite.name, sources.crates_with_unit_tests(suite));
                }
            }
        }
        builds
    }

    /// The crates whose unit tests any suite runs from the release build.
    pub(crate) fn all_optimised_crates(&self) -> BTreeSet<String> {
        self.optimised_crates.values().flatten().cloned().collect()
    }

    /// The arguments of each call of cargo.
    pub(crate) fn commands(&self) -> Vec<Vec<String>> {
        let mut commands = Vec::new();
        // All test programs include that of the end-to-end tests.
        let widest = [Programs::All, Programs::EndToEnd].into_iter().find(|programs| self.programs.contains(programs));
        if let Some(programs) = widest {
            let mut dev = programs.cargo_arguments(&BTreeSet::new());
            if self.has_dev_binary {
                dev.push("--bin=outrigger".to_string());
            }
            commands.push(dev);
        }
        if !self.optimised_crates.is_empty() {
            let mut release = Programs::Optimised.cargo_arguments(&self.all_optimised_crates());
            release.push("--bin=outrigger".to_string());
            commands.push(release);
        } else if self.has_release_binary {
            commands.push(vec!["--release".to_string()]);
        }
        commands
    }

    /// Runs the builds. Fails with the first one that fails.
    pub(crate) fn run(&self) -> Result<(), Failure> {
        for arguments in self.commands() {
            stage::run(stage::cargo(&["build", "--locked"]).args(arguments))?;
        }
        Ok(())
    }
}
