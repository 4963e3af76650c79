#!/bin/sh
# Cron on two hosts, by the command line. In the crontab of each host:
#
#     0 3 * * *  nightly.sh ./pay-out
#
# The first host runs the job. The other one skips it, which is not an error. No run begins until AT_LEAST has passed since
# the start of the last one: choose more than the clocks of the hosts differ, and less than the period.
# Nodes: LOCKKEEPER_ADDRESSES. The job itself must not exit with 75.

lockkeeper schedule payout --at-least "${AT_LEAST:-1h}" -- "$@"
code=$?
if [ "$code" -eq 75 ]; then
  echo 'another host runs it today'
  exit 0
fi
exit "$code"
