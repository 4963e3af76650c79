# worker.sh NAME COUNTER ADDRESSES: counts under a lock that redis-cli takes. Each turn begins at another node.
name=$1 counter=$2
IFS=, read -ra nodes <<<"$3"
release="return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])"

call() {
  for node in "${nodes[@]:turn%3}" "${nodes[@]}"; do redis-cli -u "redis://$node" "$@" && return; done
}

for ((turn = 0; ; turn++)); do
  if [[ $(call SET "$name" "$turn" NX PX 8000) == OK ]]; then
    token=$(call FENCE "$name" "$turn")
    if [[ $token =~ ^[0-9]+$ ]]; then
      count=$(wc -l <"$counter")
      echo "$count $token library" >>"$counter"
    fi
    call EVAL "$release" 1 "$name" "$turn" >/dev/null
  fi
  sleep 0.2
done
