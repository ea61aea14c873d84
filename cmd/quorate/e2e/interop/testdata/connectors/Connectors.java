package quorate;

import java.io.File;
import java.io.OutputStream;
import java.nio.file.Files;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.apache.catalina.Context;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;
import org.apache.catalina.util.ServerInfo;
import org.apache.catalina.valves.RemoteIpValve;
import org.apache.catalina.valves.SSLValve;
import org.apache.tomcat.util.IntrospectionUtils;
import org.apache.tomcat.util.net.SSLHostConfig;
import org.apache.tomcat.util.net.SSLHostConfigCertificate;

/**
 * Several Tomcats in one process, one for each argument ROUTE,KIND,SECRET: KIND is http, https or ajp. It prints
 * "listening VERSION PORT PORT ..." once, and ends with its stdin. The context of each is /ROUTE. The system properties
 * cert and key name the PEM files of https, and valve is the element of server.xml that reads the headers of a proxy.
 */
public final class Connectors {
    public static void main(String[] args) throws Exception {
        StringBuilder ports = new StringBuilder();
        for (String arg : args) {
            String[] words = arg.split(",", -1);
            ports.append(' ').append(start(words[0], words[1], words[2]));
        }
        System.out.println("listening " + ServerInfo.getServerNumber() + ports);
        System.in.transferTo(OutputStream.nullOutputStream());
        System.exit(0);
    }

    private static int start(String route, String kind, String secret) throws Exception {
        Tomcat tomcat = new Tomcat();
        tomcat.setBaseDir(Files.createTempDirectory("quorate-tomcat").toString());
        Connector connector = new Connector(kind.equals("ajp") ? "AJP/1.3" : "HTTP/1.1");
        connector.setPort(0);
        connector.setProperty("address", "127.0.0.1");
        if (kind.equals("ajp")) {
            if (secret.isEmpty()) {
                connector.setProperty("secretRequired", "false");
            } else {
                connector.setProperty("secret", secret);
            }
        }
        if (kind.equals("https")) {
            connector.setProperty("SSLEnabled", "true");
            connector.setScheme("https");
            connector.setSecure(true);
            SSLHostConfig host = new SSLHostConfig();
            SSLHostConfigCertificate certificate = new SSLHostConfigCertificate(host, SSLHostConfigCertificate.Type.UNDEFINED);
            certificate.setCertificateFile(System.getProperty("cert"));
            certificate.setCertificateKeyFile(System.getProperty("key"));
            host.addCertificate(certificate);
            connector.addSslHostConfig(host);
        }
        tomcat.setConnector(connector);
        tomcat.getEngine().setName(route);
        tomcat.getEngine().setJvmRoute(route);
        tomcat.getHost();
        if (!kind.equals("ajp")) { // AJP says who the client is; by HTTP the header does
            RemoteIpValve valve = new RemoteIpValve();
            Matcher attributes = Pattern.compile("(\\w+Header)=\"(.+?)\"").matcher(System.getProperty("valve"));
            while (attributes.find()) {
                IntrospectionUtils.setProperty(valve, attributes.group(1), attributes.group(2));
            }
            tomcat.getEngine().getPipeline().addValve(valve);
            tomcat.getEngine().getPipeline().addValve(new SSLValve());
        }
        Context context = tomcat.addContext("/" + route, new File(".").getAbsolutePath());
        Tomcat.addServlet(context, "app", new App());
        context.addServletMappingDecoded("/*", "app");
        tomcat.start();
        return connector.getLocalPort();
    }
}
