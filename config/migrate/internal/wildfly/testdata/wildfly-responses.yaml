# Recorded from WildFly 39.0.1, with one worker that registered /, /shop and /api and always responds with 200.
# "statuses" has a line for each host, with a group for each client and a status for each path.
# "manual" is not recorded: it marks the cases for which a manual step is expected.
hosts: [a.example, b.example]
clients: [127.0.0.1, 127.0.0.9, 127.0.1.1]
paths: [/shop/, /shop/admin, /shop/admin/x, /shopping, /api/x]
filters: |
  <expression-filter name="office" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.0/24 allow'})"/>
  <expression-filter name="admins" expression="path-prefix('/shop/admin') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="one" expression="ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="both" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.0/24 allow'}); path-prefix('/shop/admin') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="lines" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.0/24 allow'})&#10;path-prefix('/shop/admin') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="other" expression="path-prefix('/shop/admin') -> ip-access-control(acl={'127.0.1.1 allow'})"/>
  <expression-filter name="deny" expression="path-prefix('/shop') -> ip-access-control(default-allow=true, acl={'127.0.0.9 deny'})"/>
  <expression-filter name="order" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.9 deny', '127.0.0.* allow'})"/>
  <expression-filter name="hidden" expression="path-prefix('/shop/admin') -> ip-access-control(failure-status=404, acl={'127.0.0.1 allow'})"/>
  <expression-filter name="gone" expression="path-prefix('/shop/admin') -> response-code(410)"/>
  <expression-filter name="code" expression="response-code(403)"/>
  <expression-filter name="two" expression="path-prefix('/shop/admin', '/api') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="either" expression="path-prefix('/shop/admin') or path-prefix('/api') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="negated" expression="not path-prefix('/shop') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="regex" expression="regex('admin') -> response-code(403)"/>
  <expression-filter name="get" expression="path-prefix('/shop/admin') and method(GET) -> response-code(403)"/>
  <expression-filter name="exact" expression="path('/shop/admin') -> response-code(403)"/>
  <expression-filter name="redirect" expression="path-prefix('/shop/admin') -> redirect('/login')"/>
  <expression-filter name="rewrite" expression="path-prefix('/shop/admin') -> rewrite('/nothing')"/>
  <expression-filter name="methods" expression="path-prefix('/shop') -> allowed-methods(POST)"/>
  <expression-filter name="otherwise" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.0/24 allow'}) else response-code(403)"/>
  <expression-filter name="block" expression="path-prefix('/shop') -> { ip-access-control(acl={'127.0.0.0/24 allow'}); path-prefix('/shop/admin') -> ip-access-control(acl={'127.0.0.1 allow'}) }"/>
  <expression-filter name="done" expression="path-prefix('/shop/admin') -> done; path-prefix('/shop') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="slash" expression="path-prefix('/shop/admin/') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="bare" expression="path-prefix(shop) -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="star" expression="path-prefix('/shop*') -> ip-access-control(acl={'127.0.0.1 allow'})"/>
  <expression-filter name="middle" expression="path-prefix('/shop') -> ip-access-control(acl={'127.*.0.1 allow'})"/>
  <expression-filter name="brackets" expression="path-prefix[/shop] -> ip-access-control[default-allow=false, acl={'127.0.0.1 allow'}]"/>
  <expression-filter name="header" expression="header(header=X-A, value=b)"/>
  <expression-filter name="hostbits" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.9/24 allow'})"/>
  <expression-filter name="zero" expression="path-prefix('/shop') -> ip-access-control(acl={'127.0.0.9 deny', '0.0.0.0/0 allow'})"/>
  <expression-filter name="ok" expression="path-prefix('/shop/admin') -> response-code(204)"/>
  <rewrite name="moved" target="/login" redirect="true"/>
  <response-header name="served-by" header-name="X-A" header-value="b"/>
cases:
  - name: no filter
    xml: <host name="default-host"><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: the filter office
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
  - name: the filter admins
    xml: <host name="default-host"><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: the filter one
    xml: <host name="default-host"><filter-ref name="one" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 403 403 403 403 403 | 403 403 403 403 403
      - 200 200 200 200 200 | 403 403 403 403 403 | 403 403 403 403 403
  - name: the filter both
    xml: <host name="default-host"><filter-ref name="both" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: the filter lines
    xml: <host name="default-host"><filter-ref name="lines" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: the filter other
    xml: <host name="default-host"><filter-ref name="other" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 200 200 200 200
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 200 200 200 200
  - name: the filter deny
    xml: <host name="default-host"><filter-ref name="deny" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 403 403 403 200 200 | 200 200 200 200 200
  - name: the filter order
    xml: <host name="default-host"><filter-ref name="order" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
  - name: the filter hidden
    xml: <host name="default-host"><filter-ref name="hidden" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 404 404 200 200 | 200 404 404 200 200
      - 200 200 200 200 200 | 200 404 404 200 200 | 200 404 404 200 200
  - name: the filter gone
    xml: <host name="default-host"><filter-ref name="gone" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 410 410 200 200 | 200 410 410 200 200 | 200 410 410 200 200
      - 200 410 410 200 200 | 200 410 410 200 200 | 200 410 410 200 200
  - name: the filter code
    xml: <host name="default-host"><filter-ref name="code" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 403 403 403 403 403 | 403 403 403 403 403 | 403 403 403 403 403
      - 403 403 403 403 403 | 403 403 403 403 403 | 403 403 403 403 403
  - name: the filter two
    xml: <host name="default-host"><filter-ref name="two" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 403 | 200 403 403 200 403
      - 200 200 200 200 200 | 200 403 403 200 403 | 200 403 403 200 403
  - name: the filter either
    xml: <host name="default-host"><filter-ref name="either" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 403 | 200 403 403 200 403
      - 200 200 200 200 200 | 200 403 403 200 403 | 200 403 403 200 403
  - name: the filter negated
    xml: <host name="default-host"><filter-ref name="negated" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 403 403 | 200 200 200 403 403
      - 200 200 200 200 200 | 200 200 200 403 403 | 200 200 200 403 403
  - name: the filter regex
    xml: <host name="default-host"><filter-ref name="regex" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: the filter get
    xml: <host name="default-host"><filter-ref name="get" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 403 403 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: the filter exact
    xml: <host name="default-host"><filter-ref name="exact" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 403 200 200 200 | 200 403 200 200 200 | 200 403 200 200 200
      - 200 403 200 200 200 | 200 403 200 200 200 | 200 403 200 200 200
  - name: the filter redirect
    xml: <host name="default-host"><filter-ref name="redirect" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 302 302 200 200 | 200 302 302 200 200 | 200 302 302 200 200
      - 200 302 302 200 200 | 200 302 302 200 200 | 200 302 302 200 200
  - name: the filter rewrite
    xml: <host name="default-host"><filter-ref name="rewrite" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: the filter methods
    xml: <host name="default-host"><filter-ref name="methods" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 405 405 405 200 200 | 405 405 405 200 200 | 405 405 405 200 200
      - 405 405 405 200 200 | 405 405 405 200 200 | 405 405 405 200 200
  - name: the filter otherwise
    xml: <host name="default-host"><filter-ref name="otherwise" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 403 403 | 200 200 200 403 403 | 403 403 403 403 403
      - 200 200 200 403 403 | 200 200 200 403 403 | 403 403 403 403 403
  - name: the filter block
    xml: <host name="default-host"><filter-ref name="block" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: the filter done
    xml: <host name="default-host"><filter-ref name="done" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 403 200 200 200 200 | 403 200 200 200 200
      - 200 200 200 200 200 | 403 200 200 200 200 | 403 200 200 200 200
  - name: the filter slash
    xml: <host name="default-host"><filter-ref name="slash" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: the filter bare
    xml: <host name="default-host"><filter-ref name="bare" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
  - name: the filter star
    xml: <host name="default-host"><filter-ref name="star" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: the filter middle
    xml: <host name="default-host"><filter-ref name="middle" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
  - name: the filter brackets
    xml: <host name="default-host"><filter-ref name="brackets" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 403 403 403 200 200 | 403 403 403 200 200
  - name: the filter header
    xml: <host name="default-host"><filter-ref name="header" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: the filter hostbits
    xml: <host name="default-host"><filter-ref name="hostbits" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
  - name: the filter zero
    xml: <host name="default-host"><filter-ref name="zero" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 403 403 403 200 200 | 403 403 403 200 200 | 403 403 403 200 200
      - 403 403 403 200 200 | 403 403 403 200 200 | 403 403 403 200 200
  - name: the filter ok
    xml: <host name="default-host"><filter-ref name="ok" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 204 204 200 200 | 200 204 204 200 200 | 200 204 204 200 200
      - 200 204 204 200 200 | 200 204 204 200 200 | 200 204 204 200 200
  - name: outer list first
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="admins" priority="2"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: inner list first
    xml: <host name="default-host"><filter-ref name="office" priority="2"/><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: disjoint lists
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="other" priority="2"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 403 403 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 403 403 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: three lists
    xml: <host name="default-host"><filter-ref name="deny" priority="1"/><filter-ref name="office" priority="2"/><filter-ref name="two" priority="3"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 403 403 403 200 403 | 403 403 403 200 403
      - 200 200 200 200 200 | 403 403 403 200 403 | 403 403 403 200 403
  - name: list after the balancer
    xml: <host name="default-host"><filter-ref name="admins" priority="10"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: lists around the balancer
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="admins" priority="10"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
  - name: default priority of the list
    xml: <host name="default-host"><filter-ref name="lb" priority="9"/><filter-ref name="admins"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: default priority of the balancer
    xml: <host name="default-host"><filter-ref name="admins" priority="2"/><filter-ref name="lb"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: equal priorities, list first
    xml: <host name="default-host"><filter-ref name="admins"/><filter-ref name="lb"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: equal priorities, balancer first
    xml: <host name="default-host"><filter-ref name="lb"/><filter-ref name="admins"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: equal priorities of two lists
    xml: <host name="default-host"><filter-ref name="office"/><filter-ref name="admins"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: list before a status
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="gone" priority="2"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 410 410 200 200 | 200 410 410 200 200 | 403 403 403 200 200
      - 200 410 410 200 200 | 200 410 410 200 200 | 403 403 403 200 200
  - name: status before a list
    xml: <host name="default-host"><filter-ref name="office" priority="2"/><filter-ref name="gone" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 410 410 200 200 | 200 410 410 200 200 | 403 410 410 200 200
      - 200 410 410 200 200 | 200 410 410 200 200 | 403 410 410 200 200
  - name: list before failure-status
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="hidden" priority="2"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 404 404 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 404 404 200 200 | 403 403 403 200 200
  - name: failure-status before a list
    xml: <host name="default-host"><filter-ref name="office" priority="2"/><filter-ref name="hidden" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 404 404 200 200 | 403 404 404 200 200
      - 200 200 200 200 200 | 200 404 404 200 200 | 403 404 404 200 200
  - name: predicate of the reference
    xml: <host name="default-host"><filter-ref name="one" priority="1" predicate="path-prefix('/shop/admin')"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: two predicates
    xml: <host name="default-host"><filter-ref name="two" priority="1" predicate="path-prefix('/shop')"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: unknown predicate of the reference
    xml: <host name="default-host"><filter-ref name="admins" priority="1" predicate="method(GET)"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: balancer for one path
    xml: <host name="default-host"><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9" predicate="path-prefix('/shop')"/></host>
    statuses:
      - 200 200 200 404 404 | 200 403 403 404 404 | 200 403 403 404 404
      - 200 200 200 404 404 | 200 403 403 404 404 | 200 403 403 404 404
  - name: list outside the balanced path
    xml: <host name="default-host"><filter-ref name="two" priority="1"/><filter-ref name="lb" priority="9" predicate="path-prefix('/shop')"/></host>
    statuses:
      - 200 200 200 404 404 | 200 403 403 404 403 | 200 403 403 404 403
      - 200 200 200 404 404 | 200 403 403 404 403 | 200 403 403 404 403
  - name: unknown predicate of the balancer
    xml: <host name="default-host"><filter-ref name="lb" priority="9" predicate="not path-prefix('/shop/admin')"/></host>
    manual: true
    statuses:
      - 200 404 404 200 200 | 200 404 404 200 200 | 200 404 404 200 200
      - 200 404 404 200 200 | 200 404 404 200 200 | 200 404 404 200 200
  - name: list on the default host
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="gone" priority="2"/><filter-ref name="lb" priority="9"/></host><host name="b" alias="b.example"><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 410 410 200 200 | 200 410 410 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: list on another host
    xml: <host name="default-host"><filter-ref name="lb" priority="9"/></host><host name="b" alias="b.example"><filter-ref name="office" priority="1"/><filter-ref name="admins" priority="2"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 403 403 403 200 200
  - name: lists on both hosts
    xml: <host name="default-host"><filter-ref name="office" priority="1"/><filter-ref name="lb" priority="9"/></host><host name="b" alias="b.example"><filter-ref name="two" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 403 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 403 | 200 403 403 200 403
  - name: host without the balancer
    xml: <host name="default-host"><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9"/></host><host name="b" alias="b.example"></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: default host without the balancer
    xml: <host name="default-host"></host><host name="b" alias="b.example"><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 404 404 404 404 404 | 404 404 404 404 404 | 404 404 404 404 404
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: alias in upper case
    xml: <host name="default-host"><filter-ref name="lb" priority="9"/></host><host name="b" alias="B.Example"><filter-ref name="admins" priority="1"/><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 403 403 200 200 | 200 403 403 200 200
  - name: alias with a star
    xml: <host name="default-host"></host><host name="b" alias="*.example"><filter-ref name="lb" priority="9"/></host>
    statuses:
      - 404 404 404 404 404 | 404 404 404 404 404 | 404 404 404 404 404
      - 404 404 404 404 404 | 404 404 404 404 404 | 404 404 404 404 404
  - name: default-response-code
    xml: <host name="default-host" default-response-code="503"><filter-ref name="lb" priority="9" predicate="path-prefix('/shop')"/></host>
    manual: true
    statuses:
      - 200 200 200 503 503 | 200 200 200 503 503 | 200 200 200 503 503
      - 200 200 200 503 503 | 200 200 200 503 503 | 200 200 200 503 503
  - name: filter of a location
    xml: <host name="default-host"><location name="/shop" handler="files"><filter-ref name="one"/></location><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
  - name: rewrite element
    xml: <host name="default-host"><filter-ref name="moved" priority="1" predicate="path-prefix('/shop/admin')"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 302 302 200 200 | 200 302 302 200 200 | 200 302 302 200 200
      - 200 302 302 200 200 | 200 302 302 200 200 | 200 302 302 200 200
  - name: response-header element
    xml: <host name="default-host"><filter-ref name="served-by" priority="1"/><filter-ref name="lb" priority="9"/></host>
    manual: true
    statuses:
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
      - 200 200 200 200 200 | 200 200 200 200 200 | 200 200 200 200 200
