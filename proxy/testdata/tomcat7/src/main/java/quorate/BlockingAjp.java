package quorate;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;

import javax.servlet.http.HttpServlet;
import javax.servlet.http.HttpServletRequest;
import javax.servlet.http.HttpServletResponse;

import org.apache.catalina.Context;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;

/**
 * Tomcat 7 with its default AJP connector, which dedicates one of 200 threads to each open connection.
 * Every request takes half a second. It prints "listening PORT", and exits when its standard input closes.
 */
public final class BlockingAjp {
    public static void main(String[] args) throws Exception {
        Tomcat tomcat = new Tomcat();
        tomcat.setBaseDir(Files.createTempDirectory("quorate-tomcat7").toString());
        Connector ajp = new Connector("org.apache.coyote.ajp.AjpProtocol");
        ajp.setPort(0);
        ajp.setProperty("address", "127.0.0.1");
        ajp.setProperty("secretRequired", "false");
        tomcat.getService().addConnector(ajp);
        tomcat.setConnector(ajp);
        Context context = tomcat.addContext("", new File(".").getAbsolutePath());
        Tomcat.addServlet(context, "slow", new Slow());
        context.addServletMapping("/*", "slow");
        tomcat.start();
        System.out.println("listening " + ajp.getLocalPort());
        while (System.in.read() >= 0) {
        }
        System.exit(0);
    }

    private static final class Slow extends HttpServlet {
        @Override
        protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
            try {
                Thread.sleep(500);
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
            response.getOutputStream().print("done");
        }
    }
}
