//! Serves read-only tools by the Model Context Protocol, over streamable HTTP without sessions.
//!
//! The caller supplies the tools, checks credentials, `Host` and `Origin`, and limits the body. Nothing public here is generic or
//! `async`, so the SDK's code is compiled in this crate, which a local build does not optimise (docs/decisions/0045).
//!
//! Start at [`serve`].

use bytes::Bytes;
use http::{HeaderValue, Request, Response, header};
use http_body_util::Full;
use http_body_util::combinators::BoxBody;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ContentBlock, Implementation, ListToolsResult,
    PaginatedRequestParams, ServerCapabilities, ServerConfig, Tool, ToolAnnotations,
};
use rmcp::service::RequestContext;
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use rmcp::{ErrorData, RoleServer, ServerHandler};
use serde_json::{Map, Value};
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;

/// A future behind a pointer.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A tool as `tools/list` shows it.
#[derive(Debug)]
pub struct ToolDefinition {
    /// The name by which it is called.
    pub name: &'static str,
    /// What it returns and when to use it, written for a model.
    pub description: &'static str,
    /// The JSON Schema of its arguments.
    pub input_schema: Map<String, Value>,
}

/// The tools of one caller.
pub trait Tools: Send + Sync {
    /// Tells a model how to use the tools together.
    fn instructions(&self) -> &'static str;

    /// Lists the tools.
    fn definitions(&self) -> Vec<ToolDefinition>;

    /// Calls a tool, or returns `None` if there is none of that name. The result and the error are both text for the model.
    /// The future is dropped when the client leaves.
    fn call(&self, name: &str, arguments: Map<String, Value>) -> Option<BoxFuture<'_, Result<String, String>>>;
}

/// Responds to one JSON-RPC message with JSON, or to a notification with status 202.
pub fn serve(
    tools: Arc<dyn Tools>,
    mut request: Request<Bytes>,
) -> BoxFuture<'static, Response<BoxBody<Bytes, Infallible>>> {
    // The SDK refuses clients that do not accept a stream, although every response here is JSON.
    request.headers_mut().insert(header::ACCEPT, HeaderValue::from_static("application/json, text/event-stream"));
    let config = StreamableHttpServerConfig::default()
        .disable_allowed_hosts()
        .with_legacy_session_mode(false)
        .with_json_response(true);
    let service =
        StreamableHttpService::new(move || Ok(Handler(tools.clone())), Arc::<NeverSessionManager>::default(), config);
    Box::pin(async move { service.handle(request.map(Full::new)).await })
}

struct Handler(Arc<dyn Tools>);

impl ServerHandler for Handler {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("outrigger", env!("CARGO_PKG_VERSION")))
            .with_instructions(self.0.instructions())
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        let tools = self.0.definitions().into_iter().map(|tool| {
            let annotations = ToolAnnotations::new().read_only(true).open_world(false);
            Tool::new(tool.name, tool.description, tool.input_schema).with_annotations(annotations)
        });
        Ok(ListToolsResult::with_all_items(tools.collect()))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let Some(call) = self.0.call(&request.name, request.arguments.unwrap_or_default()) else {
            let names: Vec<&str> = self.0.definitions().iter().map(|tool| tool.name).collect();
            return Err(ErrorData::invalid_params(format!("there is no such tool; use {}", names.join(", ")), None));
        };
        match context.ct.run_until_cancelled(call).await {
            Some(Ok(text)) => Ok(CallToolResult::success(vec![ContentBlock::text(text)]).into()),
            // A model can correct an error that comes as a result; a protocol error may never reach it.
            Some(Err(text)) => Ok(CallToolResult::error(vec![ContentBlock::text(text)]).into()),
            None => Err(ErrorData::internal_error("the call was cancelled", None)),
        }
    }
}
