package roster

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// maxResponseSize is the maximum size of an encoded [Response] in bytes.
const maxResponseSize = 2048

// Identity is what a node reports about itself. [Response] uses the CBOR keys 5 and 6.
type Identity struct {
	Node string        `cbor:"1,keyasint"`
	Meta identity.Meta `cbor:"2,keyasint"`

	// Start and Nonce identify the current start of the node's data directory.
	Start uint64 `cbor:"3,keyasint,omitempty"`
	Nonce string `cbor:"4,keyasint,omitempty"`

	LowSpace    string `cbor:"7,keyasint,omitempty"` // describes the free space if the disk is nearly full
	Log         LogEnd `cbor:"8,keyasint,omitzero"`
	Leader      string `cbor:"9,keyasint,omitempty"`  // the leader that the node knows; empty without one
	Established bool   `cbor:"10,keyasint,omitempty"` // the node has run for at least a minute

	// SlowSync is how long a sync of the node's disk takes. It is 0 unless the disk is slow.
	SlowSync time.Duration `cbor:"14,keyasint,omitempty"`

	// FinalizedFormat is the log format of the deployment.
	FinalizedFormat uint8 `cbor:"11,keyasint,omitempty"`

	// FinalizesIn is the time until this leader finalizes the next format. It is 0 if it will not.
	FinalizesIn time.Duration `cbor:"12,keyasint,omitempty"`
}

// Directory returns the data directory that the node runs on, with its current start.
func (i Identity) Directory() fsm.Directory {
	return fsm.Directory{ID: i.Meta.Directory, Start: i.Start, Nonce: i.Nonce}
}

// validate returns an error if the identity is invalid, or that of another node or deployment.
func (i Identity) validate(node, deployment string) error {
	if _, err := i.Meta.Encode(); err != nil {
		return err
	}
	if i.Node != node || i.Meta.Deployment != deployment { //mutant:other-node-answers
		return fmt.Errorf("it is node %q of deployment %q", i.Node, i.Meta.Deployment)
	}
	return nil
}

// LogEnd is the position of the last entry of a log, committed or not.
type LogEnd struct {
	Term  uint64 `cbor:"1,keyasint"`
	Index uint64 `cbor:"2,keyasint"`
}

// Newer reports whether a log that ends at e is more up to date than one that ends at other.
func (e LogEnd) Newer(other LogEnd) bool {
	if e.Term != other.Term {
		return e.Term > other.Term
	}
	return e.Index > other.Index
}

// Response is a node's response to a probe. It identifies the node, and says whether the node
// accepts the sender of the probe.
type Response struct {
	Identity

	Rejection string `cbor:"5,keyasint,omitempty"` // why it rejects the sender's Raft RPCs; empty if it does not
	IsLeader  bool   `cbor:"6,keyasint,omitempty"`
}

// DecodeResponse decodes and validates the response of the named node.
func DecodeResponse(raw []byte, node, deployment string) (Response, error) {
	var response Response
	if len(raw) > maxResponseSize {
		return response, fmt.Errorf("it answered %d bytes, at most %d are allowed", len(raw), maxResponseSize)
	}
	if err := cbor.Unmarshal(raw, &response); err != nil {
		return response, fmt.Errorf("its answer cannot be read: %w", err)
	}
	response.Rejection = identity.ShortText(response.Rejection)
	response.LowSpace = identity.ShortText(response.LowSpace)
	return response, response.validate(node, deployment)
}

// ProbeResult is the result of probing a node at every address that it may have.
type ProbeResult struct {
	verified   Identity // has the registered data directory; zero without such a response
	response   Response // the whole response that contains verified
	unverified Identity // has another data directory; zero if verified is set
	olderCopy  Identity // has an older copy of the registered data directory, which counts as a failure
	tooOld     Identity // is of an outdated release, which counts as a failure

	// These fields are set only if both verified and unverified are zero.
	failure        string
	notListening   bool // nothing listens at any address
	outdated       bool // the failure is [identity.ErrOutdated]
	badCertificate bool // a certificate was invalid, or from another CA
}

// Answered reports whether the probe has succeeded.
func (p ProbeResult) Answered() bool { return p.failure == "" }

// BadCertificate reports whether the probe has failed, and a certificate was rejected.
func (p ProbeResult) BadCertificate() bool { return !p.Answered() && p.badCertificate }

// EvaluateProbe combines the responses from all addresses of a node. If errs[i] is not nil,
// responses[i] is missing. A response is verified if it names the known data directory, in the
// same start or a later one.
func EvaluateProbe(known fsm.Directory, responses []Response, errs []error) (result ProbeResult) {
	for i, response := range responses {
		if errs[i] == nil {
			errs[i] = result.addResponse(response, known)
		}
	}
	switch {
	case result.verified.Node != "":
		// The real node has responded, so any other one with its name is an impostor.
		result.unverified = Identity{} //mutant:impostor-beside-a-node-that-answers
	case result.unverified.Node == "":
		result.setFailure(errs)
	}
	return result
}

// addResponse classifies a response by its data directory. It returns an error for an older copy,
// and for an outdated release.
func (p *ProbeResult) addResponse(response Response, known fsm.Directory) error {
	presented := response.Directory()
	switch {
	case response.Meta.Format < identity.OldestPeerFormat:
		p.tooOld = response.Identity
		return identity.ErrOutdated
	case presented.Follows(known):
		if p.verified.Node == "" || response.Start > p.verified.Start {
			p.verified = response.Identity
			p.response = response
		}
	case presented.ID == known.ID: //mutant:impostor-is-dialled
		p.olderCopy = response.Identity
		return fmt.Errorf("node %s works on an older copy of its data directory (start %d)",
			response.Node, presented.Start)
	default:
		p.unverified = response.Identity
	}
	return nil
}

// setFailure records why no address gave a usable response.
func (p *ProbeResult) setFailure(errs []error) {
	err := errors.Join(errs...)
	if err == nil {
		p.failure = "no address of it is known"
		return
	}
	mayBeListening := func(err error) bool { return !isNotListening(err) }
	p.notListening = !slices.ContainsFunc(errs, mayBeListening)
	p.badCertificate = slices.ContainsFunc(errs, isCertificateError)
	p.outdated = errors.Is(err, identity.ErrOutdated)
	switch {
	case p.outdated:
		err = identity.ErrOutdated
	case p.badCertificate:
		err = fmt.Errorf("the certificates of the two nodes are not from one CA, or one has expired or is revoked: %w", err)
	default:
		err = errors.New(failureTexts(errs))
	}
	p.failure = identity.ShortText(err.Error())
}

// failureTexts lists why each address has failed.
func failureTexts(errs []error) string {
	var texts []string
	for _, err := range errs {
		if err != nil {
			texts = append(texts, identity.FailureText(err))
		}
	}
	return strings.Join(slices.Compact(texts), "; ")
}

// isNotListening reports whether an error says that nothing listens at an address. After any
// other error, such as a timeout, the node may be running.
func isNotListening(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) ||
		errors.Is(err, syscall.EHOSTUNREACH) ||
		errors.Is(err, syscall.ENETUNREACH)
}

func isCertificateError(err error) bool {
	_, unknownCA := errors.AsType[x509.UnknownAuthorityError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	return unknownCA || invalid
}
