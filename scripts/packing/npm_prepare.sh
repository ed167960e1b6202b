#!/bin/sh
# The script `prepare` of package.json: builds dist/agent, which is all that npm installs.
set -eu
scripts/build

# For a git URL, npm runs `npm install` in a temporary clone, then runs this script again and packs the clone. With
# --global that inner install is global, too: it replaces the package's new directory with a link to the clone. npm
# would unpack through that link and then delete the clone, so the second run puts the directory back.
case $PWD in */_cacache/tmp/git-clone*) ;; *) exit 0 ;; esac
# npm sets this variable only for the inner install.
[ -z "${_PACOTE_NO_PREPARE_-}" ] || exit 0
installed=${npm_config_global_prefix-}/lib/node_modules/agent
if [ -L "$installed" ] && [ "$(readlink -f "$installed")" = "$(pwd -P)" ]; then
  rm "$installed"
  mkdir "$installed"
fi
