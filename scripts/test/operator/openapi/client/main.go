// This program calls a node with the client that oapi-codegen has made of the node's
// description. The suite generates client.gen.go beside a copy of this file.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := run(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, url string) error {
	client, err := NewClientWithResponses(url)
	if err != nil {
		return err
	}
	clusters, err := client.GetV1ClustersWithResponse(ctx, nil)
	if err != nil {
		return err
	}
	if clusters.JSON200 == nil {
		return fmt.Errorf("clusters: %s: %s", clusters.Status(), clusters.Body)
	}
	for _, cluster := range clusters.JSON200.Clusters {
		fmt.Println(cluster.Name, "serves", cluster.ActiveBackendId)
	}
	return nil
}
