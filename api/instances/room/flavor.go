package room

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Flavor is what a server asks of its host.
type Flavor struct {
	CPUs, MemoryMB              int64
	RootGB, EphemeralGB, SwapMB int64
	Specs                       map[string]string // extra specs, and properties of its image
}

// Need returns what Nova would claim in Placement. RootGB must be 0 if the root disk is a volume.
func (f Flavor) Need() Amounts {
	need := Amounts{VCPU: f.CPUs, MemoryMB: f.MemoryMB, DiskGB: f.RootGB + f.EphemeralGB + (f.SwapMB+1023)/1024}
	if f.Specs["hw:cpu_policy"] == "dedicated" || f.Specs["hw_cpu_policy"] == "dedicated" || f.Specs["resources:PCPU"] != "" {
		need[VCPU] = 0
		need[PCPU] = f.CPUs
	}
	for c := range need {
		if spec, ok := f.Specs["resources:"+Class(c).String()]; ok {
			need[c], _ = strconv.ParseInt(spec, 10, 32) // Nova has checked it
		}
	}
	return need
}

// Unjudged returns the specs that limit the choice of a host in a way that a [Ledger] cannot see, sorted.
func Unjudged(specs map[string]string) (keys []string) {
	for key, value := range specs {
		if unjudged(key, value) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func unjudged(key, value string) bool {
	scope, name, _ := strings.Cut(strings.Replace(key, "hw_", "hw:", 1), ":")
	switch scope {
	case "hw":
		pinsCPUs := name == "cpu_policy" && value != "shared"
		return pinsCPUs || slices.Contains([]string{"numa_nodes", "mem_page_size", "mem_encryption", "pmem"}, name)
	case "resources":
		return name != VCPU.String() && name != MemoryMB.String() && name != DiskGB.String()
	case aggregateScope:
		return hasOperator(value)
	case "trait":
		return false
	case "pci_passthrough", "accel", "capabilities":
		return true
	}
	return name != "" && (strings.HasPrefix(scope, "resources") || strings.HasPrefix(scope, "trait")) // of a numbered group
}

// hasOperator reports whether the value of a spec is a comparison, as in ">= 4" or "<or> a <or> b".
func hasOperator(value string) bool {
	first, _, several := strings.Cut(value, " ")
	return several && strings.ContainsAny(first, "<=>")
}

// Size describes the processors, the memory and the local disk.
func (f Flavor) Size() string {
	return fmt.Sprintf("%d vCPU, %d MiB of memory and %d GiB of local disk", f.CPUs, f.MemoryMB, f.Need()[DiskGB])
}
