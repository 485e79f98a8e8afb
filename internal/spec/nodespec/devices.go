package nodespec

const (
	// DevicesFile holds a node's Devices as JSON. It exists only if the node has host devices.
	DevicesFile = "/etc/kluster/devices.json"
	// DevicesUnit runs the device plugin. Older node images lack it.
	DevicesUnit = "/usr/lib/systemd/system/kluster-devices.service"
)

// Devices lists the extended resources that a node offers to pods. Nodes store it as JSON.
type Devices struct {
	Version   int              `json:"version"`
	Resources []DeviceResource `json:"resources"`
}

// DeviceResource is an extended resource. It has either Paths or CDI.
type DeviceResource struct {
	Name string `json:"name"`
	// Paths lists device files. Every container that requests the resource gets all of them.
	Paths []string `json:"paths,omitempty"`
	// CDI lists fully qualified CDI device names. Each device is allocated separately.
	CDI []string `json:"cdi,omitempty"`
}
