package volume_test

import (
	"net/url"
	"testing"
)

func TestAFilterWithAListMatchesAnyOfItsValues(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	one := c.volume(obj{"size": 1, "name": "one"})
	two := c.volume(obj{"size": 2})
	snapshot := c.snapshot(one)
	c.volume(obj{"snapshot_id": snapshot, "size": 3})
	for _, tc := range []struct {
		filter, value string
		want          int
	}{
		{"id", "['" + one + "', '" + two + "']", 2},
		{"id", "('" + one + "',)", 1},
		{"id", "[]", 0},
		{"id", "['" + one, 0},
		{"snapshot_id", "['" + snapshot + "', '']", 1},
		{"size", "[2, 3]", 2},
		{"availability_zone", `["mars", "nova"]`, 3},
		{"name", "['one']", 0},
	} {
		found, _ := c.get("volumes?"+tc.filter+"="+url.QueryEscape(tc.value)).At(t, "volumes").([]any)
		if len(found) != tc.want {
			t.Errorf("%s=%s: got %d volumes, want %d", tc.filter, tc.value, len(found), tc.want)
		}
	}
}
