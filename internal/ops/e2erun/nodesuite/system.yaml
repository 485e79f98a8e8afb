# What the node suite checks before it starts. It is upstream's default without the kernel's build options:
# Debian and Ubuntu keep those only in /boot, which a node does not have.
os: Linux
kernelSpec:
  versions: ['.*']
cgroups: [cpu, cpuacct, cpuset, devices, freezer, memory, pids]
cgroupsV2: [cpu, cpuset, devices, freezer, memory, pids]
