// Command client is a program that follows the user docs of 0.6.0. It stands for the programs that
// users have written since, so do not adapt it to a change of api/client.
//
//	client ADDRESS CA_FILE TOKEN_FILE CLUSTER TARGET
//
// It creates a replicated volume, switches the cluster over to the target, and prints the volume's id.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 5 {
		return errors.New("usage: client ADDRESS CA_FILE TOKEN_FILE CLUSTER TARGET")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c, err := connect(args[0], args[1], args[2])
	if err != nil {
		return err
	}

	_, err = c.Volume(ctx, "00000000-0000-4000-8000-000000000000")
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Status != http.StatusNotFound {
		return fmt.Errorf("an unknown volume must get 404: %w", err)
	}
	id, err := createVolume(ctx, c)
	if err != nil {
		return fmt.Errorf("create a volume: %w", err)
	}
	if err := switchOver(ctx, c, args[3], args[4]); err != nil {
		return fmt.Errorf("switch over: %w", err)
	}

	for v, err := range c.Volumes(ctx) {
		if err != nil {
			return fmt.Errorf("list the volumes: %w", err)
		}
		if v.Name == "frozen" && v.ID == id {
			fmt.Println(id)
			return nil
		}
	}
	return fmt.Errorf("the list lacks volume %s", id)
}

func connect(address, caFile, tokenFile string) (*client.Client, error) {
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return client.New([]string{address}, client.Options{Token: string(token), TLS: &tls.Config{RootCAs: roots}, Patience: time.Minute})
}

// createVolume returns once the volume is available.
func createVolume(ctx context.Context, c *client.Client) (id string, err error) {
	kind, err := c.CreateVolumeType(ctx, client.VolumeTypeRequest{Name: "frozen", ExtraSpecs: map[string]string{"replication_enabled": "<is> True"}})
	if err != nil {
		return "", err
	}
	v, err := c.CreateVolume(ctx, client.VolumeRequest{Name: "frozen", Size: 1, VolumeType: kind.Name})
	for err == nil && v.Status == "creating" {
		time.Sleep(50 * time.Millisecond)
		v, err = c.Volume(ctx, v.ID)
	}
	if err == nil && v.Status != "available" {
		err = fmt.Errorf("it has the status %s", v.Status)
	}
	return v.ID, err
}

// switchOver returns once the failover is done.
func switchOver(ctx context.Context, c *client.Client, cluster, target string) error {
	request := client.FailoverRequest{Cluster: cluster, BackendID: target, Mode: "planned", Reason: "a test"}
	plan, err := c.PlanFailover(ctx, request)
	if err != nil {
		return err
	}
	if !plan.Possible || plan.Target != target {
		return fmt.Errorf("the dry run has failed: %+v", plan.Checks)
	}

	begun, err := c.RequestFailover(ctx, request, "frozen-client")
	if err != nil {
		return err
	}
	for f, err := range c.FollowFailover(ctx, begun.ID) {
		if err != nil {
			return err
		}
		if f.Phase == client.PhaseDone && !f.Partial() {
			return nil
		}
	}
	return fmt.Errorf("failover %s is not wholly done", begun.ID)
}
