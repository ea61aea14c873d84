# An application under `quorate agent`. See docs/getting-started-spring-boot.md.
#
#   docker build -t shop .
#   docker run -d --stop-timeout 40 -e QUORATE_AGENT_MCMP=lb1,lb2,lb3 shop
FROM eclipse-temurin:25-jre
COPY --from=quorate /usr/bin/quorate /usr/bin/quorate
COPY shop.jar /shop.jar
USER 65532
ENTRYPOINT ["quorate", "agent", "--port", "8080", "--context", "/shop", "--ready", "/shop/actuator/health/readiness", "--"]
CMD ["java", "-jar", "/shop.jar"]
