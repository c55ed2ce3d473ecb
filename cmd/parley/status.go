package main

import (
	"context"
	"runtime/debug"

	"github.com/spf13/cobra"

	"parley/core/session"
	"parley/realnet"
)

func statusCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			link, err := a.dial(a.clientConfig())
			if err != nil {
				return err
			}
			defer link.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), a.settings.timeout)
			defer cancel()
			return printStatus(a, link.Status(ctx))
		},
	}
}

// printStatus prints what the servers said. None that answers is a problem.
func printStatus(a *app, list []realnet.ServerStatus) error {
	up := 0
	for i := range list {
		if err := a.show(statusShape(&list[i]), statusLine(&list[i])); err != nil {
			return err
		}
		if list[i].Err == nil {
			up++
		}
	}
	if up == 0 {
		for i := range list {
			if p := obstacle(list[i].Err); p != nil {
				return p
			}
		}
		return &problem{exit: exitNotApplied, code: "E_UNAVAILABLE", class: className(session.NotApplied),
			text: "no server answers", hint: "parleyd dev starts three on this machine"}
	}
	return nil
}

func versionCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args:        args(cobra.NoArgs),
		Annotations: map[string]string{offline: "here is nobody to talk to"},
		RunE: func(*cobra.Command, []string) error {
			return a.show(jsonVersion{1, "version", realnet.BuildVersion(), goVersion()}, "parley "+realnet.BuildVersion()+" "+goVersion())
		},
	}
}

func goVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.GoVersion
	}
	return "unknown"
}
