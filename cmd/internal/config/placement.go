package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/api/scheduler/formula"
	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	decimal    = regexp.MustCompile(`^[0-9]{1,9}(\.[0-9]{1,20})?$`)
	percentage = regexp.MustCompile(`^(100|[0-9]{1,2})$`)
)

// ValidRatio reports whether text is a max_over_subscription_ratio: auto, or a number from 1 on.
func ValidRatio(text string) bool {
	ratio, _ := strconv.ParseFloat(text, 64)
	return text == "auto" || (decimal.MatchString(text) && ratio >= 1)
}

// CheckFunction returns the first mistake in a filter_function or goodness_function, with its place.
func CheckFunction(text string) error {
	f, err := formula.Parse(text)
	if err == nil && len(f.Mistakes) > 0 {
		return f.Mistakes[0]
	}
	return err
}

func (v *validation) placement(c Config) {
	p := c.Placement
	v.names("placement.filters", p.Filters, scheduler.Filters())
	v.names("placement.weighers", p.Weighers, scheduler.Weighers())
	v.multiplier("placement.capacity_weight_multiplier", p.CapacityMultiplier)
	v.multiplier("placement.allocated_capacity_weight_multiplier", p.AllocatedMultiplier)
	v.multiplier("placement.volume_number_multiplier", p.NumberMultiplier)
	v.check(!p.Has(scheduler.LocalityFilter) || c.OpenStack.Nova != "", "placement.filters", scheduler.LocalityFilter, "leave it out, or also set openstack.nova")
	for i, b := range c.Backends {
		field := fmt.Sprintf("backends[%d]", i)
		v.between(field+".reserved_percentage", b.Reserved, 0, 100)
		v.between(field+".image_cache.images", b.ImageCache.Images, 0, fsm.MaxCachedImages)
		v.between(field+".image_cache.size", b.ImageCache.Size, 0, 1_000_000)
		v.check(b.Ratio == "" || ValidRatio(b.Ratio), field+".max_over_subscription_ratio", b.Ratio, "auto, or a number from 1 on")
	}
	for _, f := range c.functions() {
		if err := CheckFunction(f.text); err != nil {
			v.checkSecret(false, f.field, err.Error())
		}
	}
}

func (v *validation) names(field string, names, known []string) {
	for i, name := range names {
		at := fmt.Sprintf("%s[%d]", field, i)
		v.check(slices.Contains(known, name), at, name, "one of "+strings.Join(known, ", "))
		v.check(slices.Index(names, name) == i, at, name, "a name that is not in the list yet")
	}
}

func (v *validation) multiplier(field string, value float64) {
	v.check(math.Abs(value) <= scheduler.MaxMultiplier, field, fmt.Sprint(value), fmt.Sprintf("%d to %d", -scheduler.MaxMultiplier, scheduler.MaxMultiplier))
}

// function is a filter_function or goodness_function of a backend.
type function struct {
	field, text string
	evaluator   string // the filter or weigher that must be enabled for it to have an effect
}

// functions returns the functions of all backends. One among a driver's options counts only while its
// evaluator is enabled, because earlier releases accepted any text there.
func (c Config) functions() (all []function) {
	for i, b := range c.Backends {
		options := b.Options.values()
		candidates := []function{
			{"filter_function", b.Filter, scheduler.DriverFilter},
			{"goodness_function", b.Goodness, scheduler.GoodnessWeigher},
		}

		for _, f := range candidates {
			if f.text == "" && c.Placement.Has(f.evaluator) {
				f.text, _ = options[f.field].(string)
				f.field = "options." + f.field
			}
			if f.text != "" {
				f.field = fmt.Sprintf("backends[%d].%s", i, f.field)
				all = append(all, f)
			}
		}
	}
	return all
}

// values returns nil for options that have a mistake, which the validation of the driver reports.
func (o Options) values() (values map[string]any) {
	text, err := o.JSON(nil)
	if err != nil {
		return nil
	}
	if err := json.Unmarshal(text, &values); err != nil {
		return nil
	}
	return values
}

// warnOfLimits notes limits among a driver's options that Cinder's drivers refuse. They are no
// error, because earlier releases accepted any value there.
func (c *Config) warnOfLimits(path string, root ast.Node) {
	for i, b := range c.Backends {
		options := b.Options.values()
		check := func(key, allowed string, valid func(string) bool) {
			if value := options[key]; value != nil && !valid(fmt.Sprint(value)) {
				field := fmt.Sprintf("backends[%d].options.%s", i, key)
				c.warnings = append(c.warnings, newError(path, field+": Cinder's drivers need "+allowed, at(root, field)).Error())
			}
		}
		check("max_over_subscription_ratio", "auto, or a number from 1 on", ValidRatio)
		check("reserved_percentage", "0 to 100", percentage.MatchString)
	}
}

// warnOfFunctions notes the functions that do not do what they seem to.
func (c *Config) warnOfFunctions(path string, root ast.Node) {
	for _, f := range c.functions() {
		var doubts []error
		if parsed, err := formula.Parse(f.text); err == nil {
			doubts = parsed.Doubts
		}
		if !c.Placement.Has(f.evaluator) {
			doubts = []error{errors.New("it has no effect: add " + f.evaluator + " to the section placement")}
		}
		for _, doubt := range doubts {
			c.warnings = append(c.warnings, newError(path, f.field+": "+doubt.Error(), at(root, f.field)).Error())
		}
	}
}
