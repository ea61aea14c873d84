import java.io.OutputStream;
import java.nio.file.Files;
import org.apache.catalina.Context;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;
import org.apache.coyote.http2.Http2Protocol;

/** A Tomcat with default limits. It prints "listening HTTP_PORT AJP_PORT", and exits when its input ends. */
public final class TomcatWorker {
    public static void main(String[] args) throws Exception {
        Tomcat tomcat = new Tomcat();
        tomcat.setBaseDir(Files.createTempDirectory("tomcat").toString());
        Connector http = new Connector("HTTP/1.1");
        http.addUpgradeProtocol(new Http2Protocol());
        // After many unread request bodies, the asynchronous parser takes the payload of a valid DATA
        // frame for a frame header about once in 2,500 connections. docs/limitations.md has this setting.
        http.setProperty("useAsyncIO", "false");
        Connector ajp = new Connector("AJP/1.3");
        ajp.setProperty("secretRequired", "false");
        for (Connector connector : new Connector[] {http, ajp}) {
            connector.setPort(0);
            connector.setProperty("address", "127.0.0.1");
            tomcat.getService().addConnector(connector);
        }
        Context context = tomcat.addContext("", null);
        Tomcat.addServlet(context, "script", new ScriptServlet());
        context.addServletMappingDecoded("/*", "script");
        tomcat.start();
        System.out.println("listening " + http.getLocalPort() + " " + ajp.getLocalPort());
        System.in.transferTo(OutputStream.nullOutputStream());
        System.exit(0);
    }
}
