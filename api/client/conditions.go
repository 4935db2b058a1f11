package client

// Condition is a reason why a volume cannot be used as usual.
//
//openapi:name volume_condition
type Condition struct {
	Naming

	Code      string   `json:"code" see:"all"`       // such as blocked; later releases may add codes
	Cause     string   `json:"cause" see:"owner"`    // why this volume has it
	Forbids   []string `json:"forbids" see:"all"`    // the uses that are refused, such as attach
	EndsAlone bool     `json:"ends_alone" see:"all"` // it needs no remedy
	Remedy    string   `json:"remedy" see:"owner"`   // what the caller can do

	// The facts of the remedy. They are empty unless the caller may see the clusters.
	Cluster string `json:"cluster,omitempty" see:"all"`
	Site    string `json:"site,omitempty" see:"all"`        // that has the volume's data, or could not promote them
	Group   string `json:"group,omitempty" see:"reference"` // as in [Cause]
}

// ConditionCount counts the volumes of a cluster that have a condition which does not end alone.
type ConditionCount struct {
	Code    string `json:"code" see:"all"`
	Cluster string `json:"cluster" see:"all"`
	Volumes int    `json:"volumes" see:"all"`
}
