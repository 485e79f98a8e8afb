# shellcheck shell=bash
# Functions for the scripts that control a VM from the host. VM_DIR is the directory that disk.sh filled.

machine=''  # QEMU's process group
forwards=() # ssh flags that give the VM a port of the host
isolated=() # a command that enters the VM's network namespace, if it has its own

# in_vm USER COMMAND... runs a command in the VM.
in_vm() {
	local options=(-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=60)
	"${isolated[@]}" ssh -q -i "$VM_DIR/key" -p 2222 "${options[@]}" "${forwards[@]}" "$1@127.0.0.1" "${@:2}"
}

# power_on [QEMU_FLAG...] starts the VM, and waits until it accepts SSH.
power_on() {
	local began=$SECONDS
	setsid "${isolated[@]}" hack/vm/run.sh "$VM_DIR" "$@" & # Ctrl-C would end QEMU like a power loss
	machine=$!
	until in_vm root true; do
		kill -0 "$machine" 2>/dev/null || { echo "error: the VM exited; see $VM_DIR/console.log" >&2; exit 1; }
		sleep 2
	done
	echo "vm: boot: $((SECONDS - began)) s"
}

# power_off leaves the VM's disk intact, so that a failed step can be repeated.
power_off() {
	[[ -n $machine ]] || return 0
	in_vm root sync || true
	in_vm root systemctl poweroff || kill -- "-$machine" 2>/dev/null || true
	wait "$machine" || true
	machine=''
}
