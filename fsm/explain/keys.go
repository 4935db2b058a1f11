package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxLacking bounds how many volumes a finding names. A drill names the others.
const maxLacking = 20

func keys(k preflight.KeyReport) Words {
	lacking := len(k.Lacking) + len(k.Unchecked) + k.More
	parts := []string{fmt.Sprintf("node %s has read the keys of %d of %s", k.Node, k.Volumes-lacking, Count(k.Volumes, "encrypted volume"))}
	if !k.AtTarget {
		parts[0] += ", but is not known to stand at the target"
	}
	for _, v := range k.Lacking[:min(len(k.Lacking), maxLacking)] {
		parts = append(parts, fmt.Sprintf("volume %s: %s", cmp.Or(v.Name, v.ID), v.Why))
	}
	if len(k.Unchecked) > 0 {
		parts = append(parts, "Barbican has not answered in time for the others")
	}
	if lacking > min(len(k.Lacking), maxLacking) {
		parts = append(parts, "a drill checks and names all")
	}
	return Words{Value: strconv.Itoa(lacking), Threshold: "0 out of reach", Message: strings.Join(parts, "; ")}
}
