//! Where records come from: a resource and an instrumentation scope.

use crate::filter::path;
use crate::gateway::{GATEWAY_KEY, RequestSource};
use crate::proxy::{PROXY_ROLE_KEY, ProxyRole};
use crate::service::{self, ServiceId, UNNAMED_SERVICE};
use crate::value::Value;

/// Keys and values in the order sent; a key may occur twice.
pub type Attributes = Vec<(Box<str>, Value)>;

/// One distinct pair of OTLP resource and scope. Records of one stream share it.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Stream {
    /// Attributes of the resource (`service.name`, `k8s.pod.name`, ...).
    pub resource: Attributes,
    /// How many resource attributes the sender left out.
    pub resource_dropped_attributes: u32,
    /// Schema of the resource's attribute names.
    pub resource_schema_url: Box<str>,
    /// Entities the resource describes (OTLP `entity_refs`).
    pub entity_refs: Vec<EntityRef>,
    /// Name of the instrumentation scope (the logger).
    pub scope_name: Box<str>,
    /// Version of the instrumentation scope.
    pub scope_version: Box<str>,
    /// Attributes of the scope.
    pub scope: Attributes,
    /// How many scope attributes the sender left out.
    pub scope_dropped_attributes: u32,
    /// Schema of the scope's and its records' attribute names.
    pub scope_schema_url: Box<str>,
}

/// Which of a resource's attributes name an entity, and which describe it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct EntityRef {
    /// Schema of the entity's attribute names.
    pub schema_url: Box<str>,
    /// For example `service` or `host`.
    pub entity_type: Box<str>,
    /// Keys of the attributes that identify it.
    pub id_keys: Vec<Box<str>>,
    /// Keys of the attributes that describe it.
    pub description_keys: Vec<Box<str>>,
}

impl Stream {
    /// The name of its service: `service.name`, else the first attribute of Kubernetes that names it. For a sidecar,
    /// the name of the service that it belongs to.
    pub fn service(&self) -> Option<&str> {
        service::name_in(&self.resource)
    }

    /// Removes every attribute that would name its service.
    pub fn remove_service(&mut self) {
        self.resource.retain(|(key, _)| !service::is_naming(key));
    }

    /// Its service with the namespaces. Allocates, so loops over records call it once for each stream.
    pub fn service_id(&self) -> ServiceId {
        let name = self.service().unwrap_or(UNNAMED_SERVICE).into();
        let namespace = self.resource_text("service.namespace").unwrap_or_default().into();
        let k8s_namespace = self.resource_text("k8s.namespace.name").unwrap_or_default().into();
        ServiceId { name, namespace, k8s_namespace }
    }

    /// Whether its records are events of Kubernetes. They are about a service, but do not show that it runs.
    pub fn is_of_events(&self) -> bool {
        self.resource_text(service::EVENT_OBJECT_KIND_KEY).is_some()
    }

    /// Whether its records are marks. Like events, they do not show that their service runs.
    pub fn is_of_marks(&self) -> bool {
        self.resource_text(service::MARK_KEY).is_some()
    }

    /// The role of the proxy that sent its records; `None` for those of the service itself.
    pub fn proxy(&self) -> Option<ProxyRole> {
        self.resource.iter().filter(|(key, _)| **key == *PROXY_ROLE_KEY).find_map(|(_, role)| match role {
            Value::Str(name) => ProxyRole::ALL.into_iter().find(|role| *role.name() == **name),
            _ => None,
        })
    }

    /// Whether a sidecar sent its records.
    pub fn is_of_sidecar(&self) -> bool {
        matches!(self.proxy(), Some(ProxyRole::Inbound | ProxyRole::Outbound))
    }

    /// How its gateway has reported its spans; `None` for any other stream.
    pub fn gateway(&self) -> Option<RequestSource> {
        RequestSource::named(self.resource_text(GATEWAY_KEY)?)
    }

    /// An attribute of the resource, when it is text and not empty.
    pub fn resource_text(&self, key: &str) -> Option<&str> {
        match find(&self.resource, key) {
            Some(Value::Str(text)) if !text.is_empty() => Some(text),
            _ => None,
        }
    }

    /// Like [`Stream::resource_text`], for the first of several keys that the resource has.
    pub fn resource_text_by(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.resource_text(key))
    }

    /// All values of an attribute in the first of scope and resource that has it.
    pub fn attribute_values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a Value> {
        let index = if find(&self.scope, key).is_some() { &self.scope } else { &self.resource };
        index.iter().filter(move |(name, _)| &**name == key).map(|(_, value)| value)
    }

    /// What a path names in the maps and lists of the scope, else of the resource.
    pub fn values_at(&self, path: &str) -> Vec<&Value> {
        let in_scope = path::in_entries(&self.scope, path);
        if in_scope.is_empty() { path::in_entries(&self.resource, path) } else { in_scope }
    }

    /// The value of an attribute of the scope, else of the resource.
    pub fn attribute(&self, key: &str) -> Option<&Value> {
        find(&self.scope, key).or_else(|| find(&self.resource, key))
    }
}

fn find<'a>(attributes: &'a Attributes, key: &str) -> Option<&'a Value> {
    attributes.iter().find(|(name, _)| &**name == key).map(|(_, value)| value)
}
