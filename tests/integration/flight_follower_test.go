package integration

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"hone/internal/ports"
	"hone/tests/long"
)

// firstFlightValue returns the first value of a query's result, as text.
func firstFlightValue(ctx context.Context, client *flightsql.Client, query string) (string, error) {
	info, err := client.Execute(ctx, query)
	if err != nil {
		return "", err
	}
	rows, err := client.DoGet(ctx, info.Endpoint[0].Ticket)
	if err != nil {
		return "", err
	}
	defer rows.Release()
	if !rows.Next() {
		return "", rows.Err()
	}
	return rows.RecordBatch().Column(0).ValueStr(0), nil
}

func TestFlightSQLOnAFollowerSeesTheLatestPostOrIsStaleOnRequest(t *testing.T) {
	long.Large(t)
	servers, _ := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"))
	c := spaceTeam{servers}
	address := ports.Reserve(t)
	serve := c.commands["n3"]
	c.commands["n3"] = func() *exec.Cmd {
		cmd := serve()
		cmd.Args = append(cmd.Args, "--flight", address)
		return cmd
	}
	c.kill("n3")
	c.start("n3")
	c.put([]byte(teamSpace), nil, nil)
	client, err := flightsql.NewClient(address, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(t, err)
	defer client.Close()
	const query = "SELECT count(*) FROM parts.observations"
	c.await("Flight SQL", func() error {
		_, err := firstFlightValue(c.ctx, client, query)
		return err
	})

	for day := 1; day <= 5; day++ {
		c.observe("line", day, day, "light,count\nlow,1\n")
		if got, err := firstFlightValue(c.ctx, client, query); err != nil || got != fmt.Sprint(day) {
			t.Errorf("after post %d, the follower counts %s: %v", day, got, err)
		}
	}

	c.kill("n1")
	c.kill("n2")
	if _, err := firstFlightValue(c.ctx, client, query); err == nil || !strings.Contains(err.Error(), "consistency=stale") {
		t.Errorf("without a leader, got the error %v", err)
	}
	stale := metadata.AppendToOutgoingContext(c.ctx, "consistency", "stale")
	if got, err := firstFlightValue(stale, client, query); err != nil || got != "5" {
		t.Errorf("a stale query counts %s: %v", got, err)
	}
}
