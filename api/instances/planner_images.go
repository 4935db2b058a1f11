package instances

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

const (
	// tpmProperty is the property by which an image asks for a vTPM.
	tpmProperty = "hw_tpm_version"
)

// ImageChecker is a [Compute] that can tell what the image of a server asks of Nova. Nova's lists do not show it.
type ImageChecker interface {
	// ImageProperty returns a property of the image from which a server was built, or "" if the image lacks it.
	ImageProperty(ctx context.Context, s *Server, key string) (string, error)
}

// imageFinding is what the check of a server's image has found.
type imageFinding struct {
	hasTPM     bool
	unreadable string // why the image could not be read
}

// checkImages finds the servers whose image asks for a vTPM. Only its owner can start such a server again.
func (p *planner) checkImages(ctx context.Context, all []*Server) {
	checker, ok := p.nova.(ImageChecker)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.reuse.timeout())
	defer cancel()
	forEachParallel(all, func(s *Server) {
		novaChecksInTime := p.hostLost(s.Host) && !p.dryRun // it refuses the evacuation, which harms nothing
		if s.Image == "" || s.TPM || s.imageFinding != nil || novaChecksInTime {
			return
		}
		version, err := p.reuse.tpmVersions.one(s.Image, p.reuse.maxAge, func() (string, error) {
			return checker.ImageProperty(ctx, s, tpmProperty)
		})
		s.imageFinding = &imageFinding{hasTPM: version != ""}
		if err != nil {
			s.imageFinding.unreadable = err.Error()
		}
	})
}

// imageDoubts says that the image of a server is unknown. That only matters on a host that can emulate a TPM.
func (p *planner) imageDoubts(c *candidate) []Note {
	found := p.imageFindingOf(c)
	if found.unreadable == "" || !p.mayEmulateTPM(c.Host) {
		return nil
	}
	return []Note{{"vtpm", fmt.Sprintf("the instance's image may ask for a vTPM, and cannot be read (%.300s): "+
		"look for a tpm device in `virsh dumpxml %s` on its host", found.unreadable, c.ID)}}
}

// imageFindingOf reads the survey, because the mover's later readings of a server lack the finding.
func (p *planner) imageFindingOf(c *candidate) imageFinding {
	listed := p.servers[c.ID]
	if listed == nil || listed.imageFinding == nil || !c.localRoot { // a root volume has its own properties
		return imageFinding{}
	}
	return *listed.imageFinding
}

// hasTPM reports whether the flavor, the image or a volume of the server asks for a vTPM.
func (p *planner) hasTPM(c *candidate) bool {
	return c.server.TPM || c.volumeAsksForTPM || p.imageFindingOf(c).hasTPM
}

func (p *planner) mayEmulateTPM(host string) bool {
	if p.cloud == nil || p.cloud.Capacity == nil {
		return true
	}
	stock, known := p.cloud.Capacity.Hosts[host]
	isTPM := func(trait string) bool { return strings.HasPrefix(trait, "COMPUTE_SECURITY_TPM_") }
	return !known || slices.ContainsFunc(stock.Traits, isTPM)
}
