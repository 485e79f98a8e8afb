// Package limit protects against small inputs that expand to use excessive memory or time.
//
// Package input limits the size of each kind of file. These are the limits inside files:
//
//   - YAML in a configuration or scenario, including patches, with aliases resolved: 100,000 YAML nodes,
//     8 MiB, 100 nesting levels. A patch written in YAML counts up to three times.
//   - TOML patches: 10,000 keys and tables (each part of a dotted key counts); 1 MiB of fully qualified key
//     names.
//   - JSON patches: 1,000 operations; 4 MiB per patched document.
//   - Resource quantity: 64 characters; exponent below 100.
//   - Cluster: 32 nodes, 10,000 simulated nodes, 32 load balancer ports.
//   - Scenario: 1,000 steps, 8 nesting levels.
//   - JSON document in a snapshot or bundle: 16 MiB in a snapshot, 8 MiB in a bundle; 100,000 objects.
//   - etcd database in a snapshot: 8 GiB, and no more than the size declared in its header.
//   - scrypt work factor of an encrypted snapshot: 20 (1 GiB of memory); kluster writes 18.
//   - Bundle: 100,000 files; a compressed file must expand to its declared size.
//   - Image archive: 4 MiB per manifest, 4 levels of indexes, 64 MiB for the file list.
//   - zstd window: 128 MiB in a bundle, and 512 MiB elsewhere.
package limit
