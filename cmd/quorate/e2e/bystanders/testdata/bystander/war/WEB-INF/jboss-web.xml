<jboss-web><context-root>/</context-root></jboss-web>
