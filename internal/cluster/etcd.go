package cluster

// Quorum returns the number of etcd members that must agree.
func Quorum(voters int) int { return voters/2 + 1 }
