//! The section `collector.mask`: secrets that are masked before anything is written.

use super::{check_tenants, tenant_names};
use mask::{MaskRule, MaskRuleError, Preset};
use pipeline::{MaskSettings, NamedRule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;
use std::hash::RandomState;

const KEY: &str = "collector.mask";

/// Rules that mask secrets before anything is stored or forwarded.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MaskConfig {
    /// Masks what is surely a credential: authorization and cookie headers, passwords, private keys, and tokens of known formats.
    /// Presets and rules add to it.
    pub credentials: bool,
    /// Further built-in rules for all tenants, each counted under its own name.
    pub presets: Vec<MaskPreset>,
    /// Custom rules. Matches are replaced by `[masked]`.
    #[schemars(length(max = 64))]
    pub rules: Vec<MaskRuleConfig>,
    /// What no preset and no rule masks.
    pub except: MaskExceptionsConfig,
}

impl Default for MaskConfig {
    fn default() -> MaskConfig {
        MaskConfig {
            credentials: true,
            presets: Vec::new(),
            rules: Vec::new(),
            except: MaskExceptionsConfig::default(),
        }
    }
}

/// A built-in rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MaskPreset {
    /// HTTP credentials, JSON Web Tokens, API keys with a well-known prefix, and private keys.
    Tokens,
    /// Fields that hold passwords, and passwords in URLs.
    Passwords,
    /// Payment card numbers.
    CardNumbers,
    /// Resident registration numbers of South Korea, including those of foreigners.
    KoreanResidentNumbers,
}

/// A rule that masks secrets.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MaskRuleConfig {
    /// The name of the rule, shown in metrics and in the web UI.
    pub name: String,
    /// Keys whose values are masked, in attributes and in text. Case-insensitive; `*` is a wildcard.
    #[serde(default)]
    #[schemars(length(max = 256))]
    pub fields: Vec<String>,
    /// Regular expressions whose matches are masked in all strings. With a group `(?<secret>...)`, only that group is
    /// masked.
    #[serde(default)]
    #[schemars(length(max = 16))]
    pub patterns: Vec<String>,
    /// Built-in rules to include in this rule.
    #[serde(default)]
    pub presets: Vec<MaskPreset>,
    /// What this rule does not mask.
    #[serde(default)]
    pub except: MaskExceptionsConfig,
    /// The tenants that the rule applies to; all by default.
    #[serde(default)]
    pub tenants: Vec<String>,
}

/// Exceptions from masking.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MaskExceptionsConfig {
    /// Keys whose values are kept, such as `next_page_token`. Case-insensitive; `*` is a wildcard.
    #[schemars(length(max = 256))]
    pub fields: Vec<String>,
    /// Regular expressions. A value is kept if one matches all of it.
    #[schemars(length(max = 16))]
    pub values: Vec<String>,
}

/// A rule of a configuration that was not checked. The collector does not start without it.
#[derive(Debug, thiserror::Error)]
#[error("the rule {name} of collector.mask is invalid: {problem}")]
pub struct InvalidMaskRule {
    name: String,
    problem: String,
}

impl MaskConfig {
    /// Reports each invalid name, tenant, field and pattern.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        let mut names: Vec<&str> = self.presets.iter().map(|preset| preset.preset().name()).collect();
        for (index, rule) in self.rules.iter().enumerate() {
            let key = format!("{KEY}.rules[{index}]");
            check_name(&rule.name, &key, &mut names, check);
            check_tenants(&rule.tenants, &key, check);
            rule.check(&key, check);
            rule.except.check(&key, check);
        }
        self.except.check(KEY, check);
    }

    /// The compiled rules, if there are any.
    pub(super) fn settings(&self) -> Result<Option<MaskSettings>, InvalidMaskRule> {
        let presets =
            Preset::ALL.into_iter().filter(|preset| self.presets.iter().any(|candidate| candidate.preset() == *preset));
        let rules = self.rules.iter();
        let rules = rules.map(|rule| {
            named(&rule.name, &rule.tenants, with_exceptions(rule.compile(), &[&self.except, &rule.except]))
        });
        let default = self.credentials.then(|| self.compile_preset(Preset::Credentials));
        let masks = presets.map(|preset| self.compile_preset(preset)).chain(rules).chain(default);
        let masks: Vec<_> = masks.collect::<Result<_, _>>()?;
        Ok((!masks.is_empty()).then(|| MaskSettings { masks, tag_key: RandomState::new() }))
    }

    fn compile_preset(&self, preset: Preset) -> Result<NamedRule, InvalidMaskRule> {
        named(preset.name(), &[], with_exceptions(MaskRule::new(&[preset], &[], &[]), &[&self.except]))
    }
}

impl MaskPreset {
    fn preset(self) -> Preset {
        match self {
            MaskPreset::Tokens => Preset::Tokens,
            MaskPreset::Passwords => Preset::Passwords,
            MaskPreset::CardNumbers => Preset::CardNumbers,
            MaskPreset::KoreanResidentNumbers => Preset::KoreanResidentNumbers,
        }
    }
}

impl MaskRuleConfig {
    fn check(&self, key: &str, check: &mut Check<'_>) {
        if self.fields.is_empty() && self.patterns.is_empty() && self.presets.is_empty() {
            check.refuse(&[key], "the rule would mask nothing", "at least one of fields, patterns and presets");
        }
        for (index, field) in self.fields.iter().enumerate() {
            if let Err(error) = MaskRule::new(&[], &[field], &[]) {
                check.refuse(
                    &[&format!("{key}.fields[{index}]")],
                    error.to_string(),
                    "a key such as user.email or *_phone",
                );
            }
        }
        for (index, pattern) in self.patterns.iter().enumerate() {
            if let Err(error) = MaskRule::new(&[], &[], &[pattern]) {
                let allowed = match error {
                    MaskRuleError::TooLarge => r"fewer repetitions, or [A-Za-z0-9_] in place of \w",
                    MaskRuleError::Field(_) | MaskRuleError::Syntax { .. } | MaskRuleError::MatchesEmpty(_) => {
                        "a regular expression that matches at least one character, without look-around or back-references"
                    }
                };
                check.refuse(&[&format!("{key}.patterns[{index}]")], error.to_string(), allowed);
            }
        }
        if let Err(error) = self.compile() {
            // Reported only if no single field or pattern was.
            check.refuse(&[key], error.to_string(), "fewer fields in one rule");
        }
    }

    fn compile(&self) -> Result<MaskRule, MaskRuleError> {
        let presets: Vec<Preset> = self.presets.iter().map(|preset| preset.preset()).collect();
        let [fields, patterns] =
            [&self.fields, &self.patterns].map(|texts| texts.iter().map(String::as_str).collect::<Vec<_>>());
        MaskRule::new(&presets, &fields, &patterns)
    }
}

impl MaskExceptionsConfig {
    /// `parent` is the key of the rule or the section.
    fn check(&self, parent: &str, check: &mut Check<'_>) {
        if let Err(error) = with_exceptions(MaskRule::new(&[], &[], &[]), &[self]) {
            let allowed = "fields such as next_page_token or *_name, and values that are regular expressions";
            check.refuse(&[&format!("{parent}.except")], error.to_string(), allowed);
        }
    }
}

fn with_exceptions(
    rule: Result<MaskRule, MaskRuleError>,
    all: &[&MaskExceptionsConfig],
) -> Result<MaskRule, MaskRuleError> {
    let fields: Vec<&str> = all.iter().flat_map(|rule| &rule.fields).map(String::as_str).collect();
    let values: Vec<&str> = all.iter().flat_map(|rule| &rule.values).map(String::as_str).collect();
    rule?.except(&fields, &values)
}

fn check_name<'a>(name: &'a str, key: &str, taken: &mut Vec<&'a str>, check: &mut Check<'_>) {
    let is_taken = taken.contains(&name);
    if is_taken || !super::bridges::is_name(name) {
        let what = if is_taken { "is used twice" } else { "is not a valid name" };
        let allowed = "a unique name of letters, digits, - and _";
        check.refuse(&[&format!("{key}.name")], format!("{name:?} {what}"), allowed);
    }
    taken.push(name);
}

fn named(name: &str, tenants: &[String], rule: Result<MaskRule, MaskRuleError>) -> Result<NamedRule, InvalidMaskRule> {
    let rule = rule.map_err(|error| InvalidMaskRule { name: name.to_owned(), problem: error.to_string() })?;
    Ok(NamedRule { name: name.into(), tenants: tenant_names(tenants), rule })
}
