#!/bin/sh
# An untested start for trivet_provider_command with libvirt. It makes and deletes no machine.
set -eu
verb=$1 node=$2
export LIBVIRT_DEFAULT_URI=qemu+ssh://root@hypervisor.example/system
is() { [ "$(virsh domstate "$node")" = "$1" ]; }
wait_for() { seconds=$1; shift; while ! "$@"; do seconds=$((seconds - 1)); [ "$seconds" -gt 0 ] || { echo "waited in vain: $*" >&2; exit 1; }; sleep 1; done; }
answers() { ssh -o BatchMode=yes -o ConnectTimeout=2 "root@$TRIVET_ADDRESS" true 2>/dev/null; }
case $verb in
  check)  virsh dominfo "$node" >/dev/null ;;
  stop)   is "shut off" || virsh shutdown "$node" >/dev/null; wait_for 300 is "shut off" ;;
  resize) virsh setvcpus "$node" "$TRIVET_CPUS" --config --maximum
          virsh setvcpus "$node" "$TRIVET_CPUS" --config
          virsh setmaxmem "$node" "${TRIVET_MEMORY_MIB}MiB" --config
          virsh setmem "$node" "${TRIVET_MEMORY_MIB}MiB" --config ;;
  start)  is running || virsh start "$node" >/dev/null; wait_for 300 answers ;;
  *)      echo "$verb is not made by this program" >&2; exit 64 ;;
esac
