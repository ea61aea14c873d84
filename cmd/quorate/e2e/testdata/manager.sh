#!/bin/sh
# Uses the manager page as scripts for httpd do, relying on its line breaks and spaces.
# Usage: manager.sh ORIGIN list | info | follow TEXT QUERY_END | head QUERY
set -eu
origin=$1
page=$origin/mod_cluster_manager

fetch() { curl --noproxy '*' -fsS "$@"; }
nonce() { fetch "$page" | grep 'Auto Refresh' | grep -Eo 'nonce=[0-9a-f-]{36}' | awk 'NR == 1'; }

case $2 in
list)
  fetch "$page" | awk '
    /<h1> Node / { node = $3 }
    /, Status: / { sub(/.*<pre>/, ""); print node, $1, $3 }'
  ;;
info)
  fetch "$page?$(nonce)&Cmd=INFO&Range=ALL" | awk '
    { split($2, id, /[^0-9]+/) }
    /^Node:/ { split($3, name, ","); node[id[2]] = name[1] }
    /^Context:/ { print node[id[2]], $4, $6 }'
  ;;
follow)
  link=$(fetch "$page" | grep -o "<a href=\"[^\"]*$4\">$3</a>" | awk -F '"' '{ print $2 }')
  fetch "$origin$link"
  ;;
head)
  fetch -I "$page?$3&$(nonce)"
  ;;
esac
