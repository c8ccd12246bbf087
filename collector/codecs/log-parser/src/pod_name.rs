//! Derives the workload that made a pod from the suffixes that the controllers of Kubernetes append to its name.
//!
//! A suffix that no controller could have written is part of the name.

/// Words that look like the random suffix of a pod.
const WORDS_WITHOUT_VOWELS: [&str; 6] = ["https", "httpd", "mssql", "pgsql", "smtpd", "smtps"];

/// The resource attribute and the name of the workload of `cart-7d9c5b6f4-x2k8p`, `cart-x2k8p` or `cart-0`.
///
/// `template_hash` is the pod's label `pod-template-hash`, if it is known.
pub fn workload<'p>(pod: &'p str, template_hash: Option<&str>) -> Option<(&'static str, &'p str)> {
    let (owner, suffix) = pod.rsplit_once('-')?;
    let (name, middle) = owner.rsplit_once('-').unwrap_or(("", ""));
    if suffix.len() == 5 && !name.is_empty() {
        if Some(middle) == template_hash {
            return Some(("k8s.deployment.name", name));
        }
        // A CronJob appends the minutes since 1970 to the name of its Job.
        if middle.len() == 8 && middle.starts_with(['2', '3']) && is_number(middle) {
            return Some(("k8s.cronjob.name", name));
        }
        if is_template_hash(middle) {
            return Some(("k8s.deployment.name", name));
        }
    }
    // Generated names have no vowels, so that they spell few words.
    let is_generated = suffix.bytes().all(|byte| b"bcdfghjklmnpqrstvwxz2456789".contains(&byte));
    if suffix.len() == 5 && is_generated && !WORDS_WITHOUT_VOWELS.contains(&suffix) {
        return Some(("k8s.daemonset.name", owner));
    }
    // An ordinal has no leading zero. A static pod ends with the name of its node, such as `ip-10-0-1-23`.
    let is_ordinal = is_number(suffix) && suffix.len() <= 3 && (suffix == "0" || !suffix.starts_with('0'));
    let is_address = is_number(middle) && name.rsplit('-').next().is_some_and(is_number);
    (is_ordinal && !is_address).then_some(("k8s.statefulset.name", owner))
}

/// Kubernetes writes the decimal digits of a hash with the characters `456789bcdf`. Other controllers write hexadecimal digits.
fn is_template_hash(text: &str) -> bool {
    let is_of_kubernetes = text.len() >= 6 && text.bytes().all(|byte| b"456789bcdf".contains(&byte));
    let is_hexadecimal = text.len() >= 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.len() <= 10 && (is_of_kubernetes || is_hexadecimal)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The name of a pod's [`workload`], or that of the pod if it has none.
pub fn workload_of_pod(pod: &str) -> &str {
    workload(pod, None).map_or(pod, |(_, name)| name)
}

#[cfg(test)]
mod tests;
