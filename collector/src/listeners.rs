//! The ports. They are bound first, so a port in use is noticed before any file is touched, and served last.

use crate::access;
use crate::apps::{OtlpApp, WebApp};
use crate::config::{CollectorConfig, OTLP_GRPC_KEY, OTLP_HTTP_KEY, WEB_KEY};
use receivers::SyslogListener;
use service::config::ListenAddress;
use service::{
    AccessControl, BindError, BindRequest, Listener, ListenerGroup, ProcessContext, RequestMetrics, bind, reachable,
};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// The configuration key that errors name for the internal listener, which has no key of its own.
const OWN_KEY: &str = "tls";

/// Where the collector listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Addresses {
    /// OTLP where senders expect gRPC.
    pub otlp_grpc: SocketAddr,
    /// OTLP where senders expect HTTP.
    pub otlp_http: SocketAddr,
    /// Search, ledger, metrics, health.
    pub web: SocketAddr,
}

/// The ports, bound but not yet served: connections wait in the kernel's backlog.
pub(crate) struct Bound {
    otlp_grpc: Listener,
    otlp_http: Listener,
    web: Listener,
    /// A plain listener for self-telemetry when the ports use TLS: the process knows neither the name in its
    /// certificate, nor has it a client certificate.
    own: Option<Listener>,
    syslog: Vec<SyslogListener>,
}

/// The ports, served.
pub(crate) struct Listeners {
    otlp: ListenerGroup,
    web: ListenerGroup,
}

/// The request handlers behind the ports.
pub(crate) struct Handlers {
    pub(crate) otlp: receivers::Receiver,
    pub(crate) web: WebApp,
}

impl Bound {
    pub(crate) fn bind(config: &CollectorConfig, context: &ProcessContext) -> Result<Bound, BindError> {
        let tls = &context.tls;
        let otlp_grpc = bind_one(OTLP_GRPC_KEY, &config.otlp.grpc.listen, config, context)?;
        let otlp_http = bind_one(OTLP_HTTP_KEY, &config.otlp.http.listen, config, context)?;
        let web = bind_one(WEB_KEY, &config.http.listen, config, context)?;
        let listener_tls = match tls {
            None => None,
            Some(_) => {
                let address = ListenAddress::new("127.0.0.1", 0);
                let request = BindRequest { key: OWN_KEY, address: &address, has_credentials: true, tls: None };
                Some(bind(request)?)
            }
        };
        let syslog = config.syslog.iter().enumerate();
        let syslog = syslog.map(|(index, listener)| SyslogListener::bind(listener.settings(index), context));
        Ok(Bound { otlp_grpc, otlp_http, web, own: listener_tls, syslog: syslog.collect::<Result<_, _>>()? })
    }

    /// The syslog listeners, such as `udp://127.0.0.1:5514`.
    pub(crate) fn syslog_addresses(&self) -> Vec<String> {
        self.syslog.iter().map(SyslogListener::to_string).collect()
    }

    pub(crate) fn addresses(&self) -> Addresses {
        Addresses { otlp_grpc: self.otlp_grpc.address(), otlp_http: self.otlp_http.address(), web: self.web.address() }
    }

    /// Where this process can send OTLP to itself, without TLS.
    pub(crate) fn own_endpoint(&self) -> String {
        let address = self.own.as_ref().map_or(self.otlp_grpc.address(), Listener::address);
        format!("http://{}", reachable(address))
    }

    /// Starts serving requests.
    pub(crate) fn serve(self, handlers: Handlers, context: &ProcessContext) -> Listeners {
        let listeners = Listeners { otlp: ListenerGroup::new(), web: ListenerGroup::new() };
        let server = &context.server;
        let guard = context.guard.clone().with_names_in(crate::access::routes_with_names());
        let front = |table| AccessControl::new(guard.clone(), context.auth.clone(), table);
        let otlp_receiver = handlers.otlp.clone();
        let refuse = Arc::new(move |refusal: &_, request: &_| otlp_receiver.refuse(refusal, request));
        let otlp_front = Arc::new(front(Arc::new(access::otlp)).refusing_with(refuse));
        let web_front = web_front(&handlers.web, context);
        let otlp = |listener, name, task| {
            let receiver = handlers.otlp.for_listener();
            let app = OtlpApp { receiver, metrics: RequestMetrics::new(&context.registry, name) };
            listeners.otlp.serve(task, listener, server.clone(), otlp_front.clone(), app);
        };
        otlp(self.otlp_grpc, "otlp_grpc", "OTLP gRPC listener");
        otlp(self.otlp_http, "otlp_http", "OTLP HTTP listener");
        if let Some(listener_tls) = self.own {
            otlp(listener_tls, "otlp_grpc", "self-telemetry listener");
        }
        for syslog in self.syslog {
            listeners.otlp.spawn("syslog listener", |shutdown| syslog.serve(handlers.otlp.clone(), shutdown));
        }
        listeners.web.serve("API listener", self.web, server.for_page(), web_front, handlers.web);
        listeners
    }
}

impl Listeners {
    /// Starts scraping, which stops with the other ways in.
    pub(crate) fn scrape(&self, scraper: scraper::Scraper) {
        self.otlp.spawn("scraper", |shutdown| scraper.run(shutdown));
    }

    /// Stops accepting telemetry and lets in-flight requests finish.
    pub(crate) async fn stop_otlp(&self, within: Duration) -> Vec<&'static str> {
        self.otlp.stop(within).await
    }

    /// Stops serving the API and the web UI.
    pub(crate) async fn stop_web(&self, within: Duration) -> Vec<&'static str> {
        self.web.stop(within).await
    }
}

/// Binds the port that `key` configures.
fn bind_one(
    key: &'static str,
    address: &ListenAddress,
    config: &CollectorConfig,
    context: &ProcessContext,
) -> Result<Listener, BindError> {
    let has_credentials = context.auth.is_configured() || config.requires_sign_in(key);
    bind(BindRequest { key, address, has_credentials, tls: context.tls.clone() })
}

/// The access control of the web UI and the API.
fn web_front(web: &WebApp, context: &ProcessContext) -> Arc<AccessControl> {
    let receiver = web.receiver.clone();
    let sign_in = web.sign_in.clone();
    let refuse = Arc::new(move |refusal: &_, request: &_| access::refuse_and_note(&receiver, refusal, request));
    let guard = context.guard.clone().with_names_in(access::routes_with_names());
    let front = AccessControl::new(guard, context.auth.clone(), Arc::new(access::web));
    Arc::new(front.with_sessions(Arc::new(sign_in)).refusing_with(refuse))
}
