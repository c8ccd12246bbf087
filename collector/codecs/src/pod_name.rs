//! Derives the workload that made a pod from the suffixes that the controllers of Kubernetes append to its name.

/// The resource attribute and the name of the workload of `cart-7d9c5b6f4-x2k8p`, `cart-x2k8p` or `cart-0`.
///
/// `template_hash` is the pod's label `pod-template-hash`, if it is known.
pub(crate) fn workload<'p>(pod: &'p str, template_hash: Option<&str>) -> Option<(&'static str, &'p str)> {
    // Generated names have no vowels, so that they spell no words.
    let is_generated = |text: &str| text.bytes().all(|byte| b"bcdfghjklmnpqrstvwxz2456789".contains(&byte));
    let (owner, suffix) = pod.rsplit_once('-')?;
    if let Some((name, hash)) = owner.rsplit_once('-').filter(|_| suffix.len() == 5) {
        let looks_like_hash =
            is_generated(hash) || hash.len() >= 8 && hash.bytes().all(|byte| byte.is_ascii_hexdigit());
        if Some(hash) == template_hash || (6..=10).contains(&hash.len()) && looks_like_hash {
            return Some(("k8s.deployment.name", name));
        }
    }
    match suffix.len() {
        5 if is_generated(suffix) => Some(("k8s.daemonset.name", owner)),
        _ => suffix.parse::<u32>().is_ok().then_some(("k8s.statefulset.name", owner)),
    }
}

/// The name of a pod's [`workload`], or that of the pod if it has none.
pub(crate) fn workload_of_pod(pod: &str) -> &str {
    workload(pod, None).map_or(pod, |(_, name)| name)
}

#[cfg(test)]
mod tests;
