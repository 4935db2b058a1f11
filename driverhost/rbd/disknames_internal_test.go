package rbd

import "testing"

const someInstance = "0b9f3c1e-5a47-4d2b-9c68-7e1f2a3b4c5d"

func TestOnlyNovasDisksHaveAnInstanceAndAnID(t *testing.T) {
	names := map[string]string{} // by ID
	for _, suffix := range []string{"", ".local", ".eph0", ".eph12", ".swap", ".config"} {
		name := rootDiskOf(someInstance) + suffix
		id := diskID(name)
		if instanceOfDisk(name) != someInstance || id == "" || names[id] != "" {
			t.Errorf("%s has the instance %q and the ID %q; the others are %v", name, instanceOfDisk(name), id, names)
		}
		names[id] = name
	}

	root := rootDiskOf(someInstance)
	for _, name := range []string{
		"", someInstance, root + ".rescue", root + ".config.rescue", root + ".eph", root + "\n",
		"aside-" + root + "-10ab", "volume-" + someInstance, "instance-00000001_disk",
	} {
		if instanceOfDisk(name) != "" || diskID(name) != "" {
			t.Errorf("%q counts as a disk", name)
		}
	}
}

// Logs store these IDs.
func TestDiskIDNeverChanges(t *testing.T) {
	const want = "3d83a367-4e55-5cd4-b5b8-76155be04df2"
	if got := diskID(someInstance + "_disk"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
