#!/bin/bash
# Reports what a job can observe into the file that PROBE_REPORT names. The caller provides the descriptors.
(
  echo "arguments $(printf '%q ' "${@:2}")"
  while IFS= read -rd '' entry; do
    [[ $entry == LOCKKEEPER_@(NAME|TOKEN|JOB_)* ]] || printf 'variable %q\n' "$entry"
  done </proc/$$/environ | sort
  for path in /proc/$$/fd/*; do
    target=$(readlink "$path")
    # The resolver in conda-forge's build of Node.js opens this without close-on-exec, so every child inherits it.
    [[ $target != /dev/urandom ]] || continue
    { read -r _ && read -r _ flags; } <"${path/fd/fdinfo}"
    # These flags are the access mode, O_APPEND and O_NONBLOCK.
    echo "descriptor ${path##*/} ${target%%[0-9]*} $((flags & 06003))"
  done
  echo "directory $(pwd -P)"
  echo "umask $(umask)"
  echo "priority $(nice)"
  echo "function $(exported)"
  echo "input $(cat /dev/fd/3 /dev/fd/9 /dev/fd/12 "$1")"
  read -ra stat </proc/$$/stat
  echo "terminal $((stat[6] != 0)), foreground $((stat[4] == stat[7]))"
) >"$PROBE_REPORT" 2>/dev/null
printf 'binary \0\1\377\n' >/dev/stdout
echo 'error' >/dev/stderr
exit 143
