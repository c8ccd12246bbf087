import brave.Span;
import brave.Tracing;
import ch.qos.logback.classic.LoggerContext;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;
import zipkin2.reporter.brave.AsyncZipkinSpanHandler;
import zipkin2.reporter.urlconnection.URLConnectionSender;

/** Logs a failure with loki4j, and traces a failed call with Brave. Arguments: the URL of OTLP, and a trace id. */
public class Clients {
  // The reporter's factory has a deprecated overload.
  @SuppressWarnings("deprecation")
  public static void main(String[] arguments) throws Exception {
    MDC.put("traceId", arguments[1]);
    LoggerFactory.getLogger("shop").error("payment failed", new IllegalStateException("no card"));
    ((LoggerContext) LoggerFactory.getILoggerFactory()).stop();

    var handler = AsyncZipkinSpanHandler.create(URLConnectionSender.create(arguments[0] + "/api/v2/spans"));
    Tracing cart = Tracing.newBuilder().localServiceName("cart").addSpanHandler(handler).build();
    Tracing bank = Tracing.newBuilder().localServiceName("bank").addSpanHandler(handler).build();
    Span call = cart.tracer().newTrace().kind(Span.Kind.CLIENT).name("pay").remoteServiceName("bank").start();
    Span served = bank.tracer().joinSpan(call.context()).kind(Span.Kind.SERVER).name("charge").start();
    served.error(new IllegalStateException("no card")).finish();
    call.finish();
    handler.flush();
    handler.close();
  }
}
