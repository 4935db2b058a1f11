package cinderconf

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/scheduler"
)

// Placement has the settings of Cinder's scheduler. A nil list is the default.
type Placement struct {
	Filters   []string `yaml:"filters,omitempty"`
	Weighers  []string `yaml:"weighers,omitempty"`
	Capacity  number   `yaml:"capacity_weight_multiplier,omitempty"`
	Allocated number   `yaml:"allocated_capacity_weight_multiplier,omitempty"`
	Number    number   `yaml:"volume_number_multiplier,omitempty"`
}

// number is a text that YAML gets without quotes.
type number string

// convertPlacement converts the options of the scheduler. It must follow convertOpenStack, because
// one filter needs Nova.
func (c *converter) convertPlacement() Placement {
	options := c.all.find(commonSection).options
	filters := scheduler.Filters()
	if c.OpenStack.Nova == "" {
		filters = slices.DeleteFunc(filters, func(name string) bool { return name == scheduler.LocalityFilter })
	}
	return Placement{
		Filters:   c.knownClasses(options["scheduler_default_filters"], filters),
		Weighers:  c.knownClasses(options["scheduler_default_weighers"], scheduler.Weighers()),
		Capacity:  c.multiplier(options["capacity_weight_multiplier"]),
		Allocated: c.multiplier(options["allocated_capacity_weight_multiplier"]),
		Number:    c.multiplier(options["volume_number_multiplier"]),
	}
}

// knownClasses returns the filters or weighers of an option that Lockstep has. The option may be nil.
func (c *converter) knownClasses(o *option, known []string) []string {
	if o == nil {
		return nil
	}
	names := []string{}
	for _, name := range splitList(c.valueOf(o)) {
		if slices.Contains(known, name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range UnknownClasses(c.valueOf(o), known) {
		c.warn("%s: %.80q is lost: volumes will be placed without it", o, name)
	}
	return names
}

// UnknownClasses returns the filters or weighers in the value of an option that the cloud would lose.
func UnknownClasses(value string, known []string) []string {
	const secondAttempt = "IgnoreAttemptedHostsFilter" // Lockstep makes none
	return slices.DeleteFunc(splitList(value), func(name string) bool {
		return name == secondAttempt || slices.Contains(known, name)
	})
}

func (c *converter) multiplier(o *option) number {
	text := strip(c.valueOf(o))
	if text == "" {
		return ""
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || !(math.Abs(value) <= scheduler.MaxMultiplier) { // the negation also rejects NaN
		c.warnLost(o,
			fmt.Sprintf("a multiplier is a number from %d to %d", -scheduler.MaxMultiplier, scheduler.MaxMultiplier))
		return ""
	}
	return number(strconv.FormatFloat(value, 'f', -1, 64))
}
