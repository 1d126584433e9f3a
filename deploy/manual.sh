#!/usr/bin/env bash
# Copies the manual, and the files that it or the program points to, into a directory:
#
#   deploy/manual.sh DIR
#
# Paths stay those of the repository, so that docs/operate/tasks.md in a message is found there.
set -euo pipefail
shopt -s globstar
install -d "${1:?name the directory}"
target=$(realpath "$1")
cd "$(dirname "$0")/.."

for file in docs/**/*.md docs/*.json docs/images/* CHANGELOG.md config.yaml gateway.yaml consumer.yaml contract/vectors.json lua/*.lua \
	deploy/redis/{README.md,users.acl} deploy/prometheus/alerts.yaml deploy/grafana/*.json deploy/nginx/*.conf \
	deploy/helm/**/*.{yaml,tpl,json} examples/sql/*.sql examples/{shell/buy.sh,python/buy.py,java/Buy.java,java/checkstyle.xml} \
	examples/javascript/{buy.js,relay.js,try.js,package.json} examples/spring/*.* examples/spring/src/**/*.*; do
	install -D -m 644 "$file" "$target/$file"
done

# Other source code is not in the package, so links to it lead to the repository.
sed -Ei 's#\]\(\.\./\.\./(README|CONTRIBUTING|bench|examples/(consumer|gateway|java/(README|contract|shop)|python/reserve)|internal|migrations|deploy/compose)#](https://github.com/seckill/reconciler/tree/main/\1#g' "$target"/docs/*/*.md
