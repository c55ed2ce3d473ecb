package explore

import (
	"cmp"
	"fmt"
	"strings"

	"parley/sim/internal/rollbacks"
)

// RunRollbacks explores one client whose cluster is rolled back or restored, and reports the result of each scope. name
// is a scope's name, "quick" or "all". states has the same meaning as Scope.States. A result's Scope has only a name,
// and its path cannot be passed to Replay.
func RunRollbacks(name string, states int, report func(Result)) error {
	scopes, err := rollbackScopes(name)
	for _, s := range scopes {
		found := rollbacks.Run(s, cmp.Or(states, defaultStates))
		r := Result{Scope: Scope{Name: s.Name}, Exhausted: found.Exhausted, Failure: (*Failure)(found.Failure),
			States:      found.States,
			Transitions: found.Transitions, Depth: found.Depth, Widest: found.MaxStatesPerDepth, Nodes: found.Servers,
			Messages: found.Requests, Steps: found.ServerSteps}
		if !r.Exhausted && r.Failure == nil {
			r.Stopped = "at the bound on states"
		}
		report(r)
	}
	return err
}

func rollbackScopes(name string) ([]rollbacks.Scope, error) {
	switch name {
	case "quick":
		return rollbacks.QuickScopes(), nil
	case "all":
		return rollbacks.Scopes(), nil
	}
	var names []string
	for _, s := range rollbacks.Scopes() {
		if s.Name == name {
			return []rollbacks.Scope{s}, nil
		}
		names = append(names, s.Name)
	}
	return nil, fmt.Errorf("there is no scope %q: use quick, all, or one of %s", name, strings.Join(names, ", "))
}
