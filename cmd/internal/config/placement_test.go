package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const (
	withFunctions = "placement: {filters: [DriverFilter], weighers: [GoodnessWeigher]}\n"
	array         = "backends:\n  - name: array\n    driver: /bin/array\n    "
)

func TestPlacementIsRead(t *testing.T) {
	t.Parallel()
	c, err := config.Parse("f", []byte(minimal+"placement: {filters: [], capacity_weight_multiplier: -2}\n"+array+"max_over_subscription_ratio: 1.50\n"))
	if p := c.Placement; err != nil || len(p.Filters) != 0 || !slices.Equal(p.Weighers, []string{"CapacityWeigher"}) || p.CapacityMultiplier != -2 || c.Backends[0].Ratio != "1.50" {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestMistakesOfPlacementAreNamed(t *testing.T) {
	t.Parallel()
	first := strings.Count(minimal, "\n") + 1
	for text, want := range map[string]string{
		"placement: {filters: [RetryFilter]}":                   fmt.Sprintf(`f:%d: placement.filters[0]: "RetryFilter" is not allowed: one of`, first),
		"placement: {weighers: [ChanceWeigher, ChanceWeigher]}": "not in the list yet",
		"placement: {volume_number_multiplier: 2000000}":        "-1000000 to 1000000",
		"placement: {filters: [InstanceLocalityFilter]}":        "openstack.nova",
		array + "reserved_percentage: 101":                      "0 to 100",
		array + "max_over_subscription_ratio: 0.5":              "auto, or a number from 1 on",
		array + "filter_function: volume.size <":                fmt.Sprintf("f:%d: backends[0].filter_function: the value is not allowed: character 14", first+3),
		array + "goodness_function: stat.x":                     "stat.x is unknown",
		withFunctions + array + "options: {filter_function: (}": "backends[0].options.filter_function",
	} {
		if _, err := config.Parse("f", []byte(minimal+text+"\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestSettingsThatMisleadGetAWarning(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		array + "filter_function: volume.size < 5":                                    "add DriverFilter",
		withFunctions + array + "filter_function: 1 and 1 and 0":                      "character 13: as in Cinder, only two operands",
		withFunctions + array + "filter_function: volume.size < 5":                    "",
		array + "options: {filter_function: (}":                                       "",
		array + "options: {max_over_subscription_ratio: 0.5}":                         "options.max_over_subscription_ratio: Cinder's drivers need auto, or",
		array + "options: {reserved_percentage: '101'}":                               "options.reserved_percentage: Cinder's drivers need 0 to 100",
		array + "options: {reserved_percentage: 5, max_over_subscription_ratio: 1.5}": "",
	} {
		c, err := config.Parse("f", []byte(minimal+text+"\n"))
		if got := strings.Join(c.Warnings(), "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
}
