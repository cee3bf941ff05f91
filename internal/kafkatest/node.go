package kafkatest

import (
	"context"
	_ "embed" // the logging configuration
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
)

//go:embed log4j2.properties
var log4j2 []byte

// node is one Kafka or ZooKeeper process and its directory.
type node struct {
	id      int
	class   string // the main class
	dir     string
	ports   ports
	process atomic.Pointer[process] // the latest process; nil before the first start
}

type process struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has exited
}

func (n *node) file(name string) string { return filepath.Join(n.dir, name) }

func (n *node) dataDir() string { return n.file("data") }

// jvm is the Java executable, class path and additional flags that run Kafka.
type jvm struct {
	java, classpath string
	flags           []string
}

func (j jvm) command(ctx context.Context, n *node, class string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, j.java, slices.Concat([]string{
		// These flags suit three JVMs that start at once on a small machine and run for minutes.
		"-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
		"-Dkafkatest.dir=" + n.dir, "-Dlog4j2.configurationFile=" + n.file("log4j2.properties"),
		"-cp", j.classpath,
	}, j.flags, []string{class}, args)...)
	cmd.Dir = n.dir
	return cmd
}

func (n *node) writeConfig(props map[string]string) error {
	return errors.Join(
		os.MkdirAll(n.dir, 0o700),
		os.WriteFile(n.file("log4j2.properties"), log4j2, 0o600),
		os.WriteFile(n.file("server.properties"), encodeProperties(props), 0o600),
	)
}

// format formats the node's data directory and adds the users' SCRAM credentials.
func (n *node) format(ctx context.Context, j jvm, rp *reaper, clusterID string) error {
	args := []string{"format", "--cluster-id", clusterID, "--config", n.file("server.properties")}
	for _, user := range users {
		args = append(args, "--add-scram", fmt.Sprintf("SCRAM-SHA-256=[name=%s,password=%s,iterations=4096]", user, Password(user)))
	}
	cmd := j.command(ctx, n, "kafka.tools.StorageTool", args...)
	rp.adopt(cmd)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kafkatest: format node %d: %w\n%s", n.id, errors.Join(err, context.Cause(ctx)), tail(string(out)))
	}
	return nil
}

// start starts the process. It takes no context, because the process must outlive the call to Start.
func (n *node) start(j jvm, rp *reaper) error {
	log, err := os.OpenFile(n.file("server.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("kafkatest: node %d: %w", n.id, err)
	}
	defer log.Close()
	cmd := j.command(context.Background(), n, n.class, n.file("server.properties"))
	cmd.Stdout, cmd.Stderr = log, log
	rp.adopt(cmd)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("kafkatest: node %d: %w", n.id, err)
	}
	p := &process{cmd: cmd, exited: make(chan struct{})}
	n.process.Store(p)
	go func() {
		defer close(p.exited)
		_ = cmd.Wait() // the log shows why the process exited
	}()
	return nil
}

// exited returns a channel that is closed once the node is not running. The node must have been started before.
func (n *node) exited() <-chan struct{} { return n.process.Load().exited }

func (n *node) running() bool {
	select {
	case <-n.exited():
		return false
	default:
		return true
	}
}
