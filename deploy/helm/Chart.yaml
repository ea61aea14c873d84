apiVersion: v2
name: quorate
description: A highly available reverse proxy and load balancer for Tomcat and WildFly
type: application
version: 0.2.0
appVersion: dev
kubeVersion: ">=1.25.0-0"
