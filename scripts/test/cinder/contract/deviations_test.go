package contract_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/goccy/go-yaml"
)

// deviation is one exchange in which Lockstep differs from Cinder on purpose.
type deviation struct {
	Case   string `yaml:"case"`   // name of the exchange
	Reason string `yaml:"reason"` // key in the list of reasons
	// Differs are patterns. Each difference must match one of them, and each pattern must
	// match a difference.
	Differs []string `yaml:"differs"`
	// Lacks names records in the recorded list that ours lacks, because Lockstep rejected
	// the request that creates them. The other rows are still compared.
	Lacks []string `yaml:"lacks"`
	// Unreachable marks an exchange that needs a state which Lockstep does not have.
	Unreachable bool `yaml:"unreachable"`
}

// deviations lists where Lockstep differs from Cinder on purpose, by the name of the exchange.
type deviations map[string]deviation

func loadDeviations() (deviations, error) {
	content, err := os.ReadFile("deviations.yaml")
	if err != nil {
		return nil, err
	}
	var list struct {
		Reasons    map[string]string `yaml:"reasons"`
		Deviations []deviation       `yaml:"deviations"`
	}
	if err := yaml.UnmarshalWithOptions(content, &list, yaml.Strict()); err != nil {
		return nil, err
	}
	all := deviations{}
	for _, dev := range list.Deviations {
		_, twice := all[dev.Case]
		switch {
		case list.Reasons[dev.Reason] == "":
			return nil, fmt.Errorf("%s: reason %q is not in the list of reasons", dev.Case, dev.Reason)
		case twice:
			return nil, fmt.Errorf("%s is listed twice", dev.Case)
		case len(dev.Differs)+len(dev.Lacks) == 0 && !dev.Unreachable:
			return nil, fmt.Errorf("%s lists no difference", dev.Case)
		}
		for _, pattern := range dev.Differs {
			if _, err := regexp.Compile(pattern); err != nil {
				return nil, fmt.Errorf("%s: %w", dev.Case, err)
			}
		}
		all[dev.Case] = dev
	}
	return all, nil
}

// problems returns the differences of an exchange that are not listed, and the listed ones
// that it does not have. If the exchange was not sent, unmet says why.
func (d deviations) problems(name string, differences []string, unmet string) (problems []string) {
	dev, listed := d[name]
	switch {
	case dev.Unreachable && unmet == "":
		return []string{"listed as unreachable, but it was reached"}
	case dev.Unreachable:
		return nil
	case unmet != "":
		return []string{"not sent: " + unmet}
	case !listed:
		return differences
	}
	if len(differences)+len(dev.Lacks) == 0 {
		problems = append(problems, "listed as a deviation, but the answers agree")
	}
	for _, diff := range differences {
		if !slices.ContainsFunc(dev.Differs, func(p string) bool { return regexp.MustCompile(p).MatchString(diff) }) {
			problems = append(problems, "not as listed: "+diff)
		}
	}
	for _, p := range dev.Differs {
		if !slices.ContainsFunc(differences, regexp.MustCompile(p).MatchString) {
			problems = append(problems, "listed but not seen: "+p)
		}
	}
	return problems
}

// without returns a recorded list without the records that ours lacks on purpose.
func (d deviations) without(title, body string) (string, error) {
	if len(d[title].Lacks) == 0 {
		return body, nil
	}
	var list map[string][]map[string]any
	if err := decode(body, &list); err != nil {
		return "", fmt.Errorf("%s: %w", title, err)
	}
	for _, name := range d[title].Lacks {
		found := false
		for noun, rows := range list {
			list[noun] = slices.DeleteFunc(rows, func(row map[string]any) bool {
				found = found || row["name"] == name
				return row["name"] == name
			})
		}
		if !found {
			return "", fmt.Errorf("%s lacks %q, but so does the recording", title, name)
		}
	}
	text, err := json.Marshal(list)
	return string(text), err
}
