//go:build linux && (slow || nightly)

package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// The rounds in which an operator works on a cluster that is in use, by the manual.

// restartAll follows docs/operating/failover.md: the next server stops as soon as status shows the last one again.
func (c *machines) restartAll(*round) (func() error, error) {
	for _, v := range c.members() {
		restart, err := c.down(syscall.SIGTERM, v)
		if err = errors.Join(err, restart()); err != nil {
			return nil, err
		}
		if err := c.await(fmt.Sprintf("status to show %v again", v), func() error { return c.statusOn(v) }); err != nil {
			return nil, err
		}
	}
	return nothingToEnd, nil
}

// rollout does what Kubernetes does with the chart: a new pod has a new address, and the next one stops as soon as that is ready.
func (c *machines) rollout(r *round) (func() error, error) {
	random := r.random()
	for _, v := range c.members() {
		if err := c.move(random, r.lasts, v); err != nil {
			return nil, err
		}
		if err := c.await(fmt.Sprintf("%v to be ready", v), func() error { return c.askReadiness(v) }); err != nil {
			return nil, err
		}
		c.say("  %v is ready at its new address", v)
	}
	return nothingToEnd, nil
}

// askReadiness is the chart's probe, from the pod's own node.
func (c *machines) askReadiness(v *server) error {
	m := c.byServer[v]
	kubelet := http.Client{Transport: &http.Transport{DialContext: m.shell.DialContext, DisableKeepAlives: true}, Timeout: 3 * time.Second}
	answer, err := kubelet.Get("http://" + m.Name + metricsPort + "/readyz?voter")
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(strings.ToLower(answer.Status))
	}
	return nil
}

// chores are commands that must work at the first try. FILE stands for a new file, and SERVER for the round's partner.
var chores = []string{
	"lead SERVER", "verify", "health", "members", "set", "retention", "files", "invite", "invite list", "bot list", "room list",
	"user list", "user devices ann", "backup create FILE", "backup verify FILE", "export FILE.zip --private",
}

func (c *machines) doChores(r *round) (func() error, error) {
	dir, err := os.MkdirTemp(c.dir, "chores")
	if err != nil {
		return nil, notRunError{err}
	}
	fill := strings.NewReplacer("SERVER", r.partner.String(), "FILE", filepath.Join(dir, "backup"))
	for _, chore := range chores {
		args := strings.Fields(chore)
		for i := range args {
			args[i] = fill.Replace(args[i])
		}
		if _, err := c.parleydAt(r.victim, "", append(args, "--data", r.victim.dir)...); err != nil {
			return nil, fmt.Errorf("an operator's command fails in a cluster that is well: %w", err)
		}
	}
	return nothingToEnd, nil
}

// condemn has a server discard its data, which it must fetch again.
func (c *machines) condemn(r *round) (func() error, error) {
	restart, err := c.down(syscall.SIGTERM, r.victim)
	if err != nil {
		return nil, err
	}
	if _, err := c.operate(r.victim, "", "condemn"); err != nil {
		return nil, err
	}
	c.byServer[r.victim].forgetDisk()
	return restart, nil
}
