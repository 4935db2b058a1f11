package local

import (
	"encoding/xml"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost/verify"
)

// junitSuite is the part of JUnit's format that build servers read.
type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string       `xml:"classname,attr"`
	Name    string       `xml:"name,attr"`
	Seconds float64      `xml:"time,attr"`
	Failure *junitReason `xml:"failure"`
	Skipped *junitReason `xml:"skipped"`
}

type junitReason struct {
	Message string `xml:"message,attr"`
}

func writeJUnit(path, backend string, results []verify.Result) error {
	suite := junitSuite{Name: "driver of " + backend, Tests: len(results)}
	for _, r := range results {
		c := junitCase{Class: r.Group, Name: r.Rule, Seconds: r.Seconds}
		switch r.Outcome {
		case verify.Failed:
			suite.Failures++
			c.Failure = &junitReason{r.Reason}
		case verify.Skipped:
			suite.Skipped++
			c.Skipped = &junitReason{r.Reason}
		case verify.Passed:
		}
		suite.Cases = append(suite.Cases, c)
	}
	content, err := xml.MarshalIndent(suite, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(content, '\n'), 0o644)
}
