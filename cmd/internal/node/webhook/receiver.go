package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
)

const (
	// answerTimeout is how long a receiver may take for one event.
	answerTimeout = 10 * time.Second
	// maxAnswer and maxHeader are how many bytes of an answer are read.
	maxAnswer = 4 << 10
	maxHeader = 64 << 10
	// maxRetryAfter bounds how long a receiver can put off an event.
	maxRetryAfter = time.Hour
	// minSecret is the shortest key that signs events, in bytes.
	minSecret = 16
)

// The headers of a request. The signature is the HMAC-SHA256 of the timestamp, a dot and
// the body, in hexadecimal.
const (
	headerTimestamp = "X-Lockstep-Timestamp"
	headerSignature = "X-Lockstep-Signature"
)

// receiver sends signed requests to the URL of one webhook. Its errors never contain the
// URL, because many receivers expect a token in the path.
type receiver struct {
	config.Webhook

	client *http.Client // nil until the CA has been read
}

// connect returns a client that trusts the receiver's CA and obeys the proxy variables. A
// missing file concerns only its webhook, and only until it appears.
func connect(ca string) (*http.Client, error) {
	transport, err := outbound.NewTransport(outbound.Options{CAFile: ca, MaxResponseHeaderBytes: maxHeader})
	if err != nil {
		return nil, err
	}
	return newClient(transport), nil
}

func newClient(transport http.RoundTripper) *http.Client {
	return &http.Client{
		Transport: transport, Timeout: answerTimeout,
		// Another server must get neither the event nor its signature.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, //mutant:event-follows-a-redirect
	}
}

// secret reads the key that signs events. A changed file takes effect with the next event.
func secret(path string) ([]byte, error) {
	content, err := secretfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	content = bytes.TrimRight(content, "\r\n")
	if len(content) < minSecret {
		return nil, fmt.Errorf("secret_file: %s has %d bytes: need at least %d, as 'openssl rand -hex 32' makes them", path, len(content), minSecret)
	}
	return content, nil
}

// refusedError is an answer other than a success.
type refusedError struct {
	status string
	after  time.Duration // earliest time for the next attempt; 0 if the receiver names none
}

func (e *refusedError) Error() string { return "the receiver answered " + e.status }

// send returns nil if the receiver has accepted the event.
func (r *receiver) send(ctx context.Context, body []byte) (err error) {
	if r.Exec != "" {
		return runProgram(ctx, r.Exec, body)
	}

	if r.client == nil {
		if r.client, err = connect(r.CA); err != nil {
			return err
		}
	}

	key, err := secret(r.SecretFile)
	if err != nil {
		return err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is not valid")
	}
	at := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Lockstep")
	req.Header.Set(headerTimestamp, at)
	req.Header.Set(headerSignature, sign(key, at, body))

	resp, err := r.client.Do(req)
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err // without the URL
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	// A connection is used again only if the answer was read to its end.
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxAnswer)) // the status is all that counts
	if resp.StatusCode/100 == 2 {
		return nil
	}
	return &refusedError{resp.Status, retryAfter(resp.Header.Get("Retry-After"), time.Now())}
}

func sign(key []byte, at string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s", at, body)
	return hex.EncodeToString(mac.Sum(nil))
}

// retryAfter returns the pause that a receiver asks for, in seconds or as a date.
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter) //nolint:gosec // it has 32 bits
	}
	if date, err := http.ParseTime(value); err == nil {
		return min(max(date.Sub(now), 0), maxRetryAfter)
	}
	return 0
}
