package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"parley/sim"
	"parley/sim/plan"
)

// playCommand implements `parleysim play`.
type playCommand struct {
	stdio
	conditions
	seed, plan string
	port       uint16
	static     string
}

func newPlay(s stdio) *cobra.Command {
	c := &playCommand{stdio: s, conditions: conditions{codec: "copy"}}
	cmd := &cobra.Command{
		Use:   "play [--seed=SEED|--plan=FILE] [--static=DIR]",
		Short: "Watch a simulated cluster in your browser and try to break it",
		Long: `Serve the playground on this machine and print its URL. The playground starts with three healthy
servers and two users, and includes five short lessons. Press Ctrl+C to stop serving it.

Pick a point in time, then send a message, crash or pause a server, cut a link, corrupt a disk, or
cut all power. Each click edits the plan and reruns the simulation with all checkers. You can undo
your changes, or save the plan and run it with go test ./sim -plan=FILE.

Each challenge contains a planted bug that you can use to lose a message or cause a stale read. The
challenges are built the first time you open one, which requires Go, git and a Parley checkout.

With --static, the command writes the playground as static files for any web server. The simulator
then runs in the browser.`,
		Example: `  parleysim play
  parleysim play --seed=4711 --port=8080
  parleysim play --static=site`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("static") && c.static == "" {
				return usage("--static needs a folder, such as --static=site")
			}
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.StringVar(&c.seed, "seed", "", "start with the simulation for this `SEED` (a number or any text)")
	f.StringVar(&c.plan, "plan", "", "start with the plan in `FILE` (- for standard input)")
	f.StringVar(&c.profile, "profile", string(plan.Lite), "simulation size for --seed: lite or std")
	f.StringSliceVar(&c.noCheckers, "no-checker", nil,
		"disable the checker `NAME` to see the consequences of a planted bug")
	f.Uint16Var(&c.port, "port", 0, "listen on this `PORT` on 127.0.0.1 (default: a free port)")
	f.StringVar(&c.static, "static", "", "write the playground and its simulator to `DIR` instead of serving them")
	return cmd
}

func (c *playCommand) run(ctx context.Context) error {
	if c.static != "" && (c.port != 0 || len(c.noCheckers) > 0) {
		return usage("--static cannot be combined with --port or --no-checker")
	}
	page, err := c.page()
	if err != nil {
		return err
	}
	if c.static != "" {
		return c.writeStatic(ctx, page)
	}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", c.port))
	if err != nil {
		return &exitError{exitNo, err, "without --port, parleysim play takes a free port"}
	}
	runner := newChallengeRunner()
	defer runner.close()
	server := &http.Server{Handler: newPlayHandler(page, c.noCheckers, runner), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	fmt.Fprintf(c.out, "Open http://%s/ in a browser. Ctrl+C stops serving.\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (c *playCommand) page() ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	var start *sim.Plan
	if c.seed != "" || c.plan != "" {
		p, err := c.chosen(c.stdio, c.seed, c.plan)
		if err != nil {
			return nil, err
		}
		start = &p
	}
	var page bytes.Buffer
	if err := sim.WritePlayground(&page, start); err != nil {
		return nil, &exitError{code: exitData, err: err}
	}
	return page.Bytes(), nil
}

// maxPlayRequestBytes limits the size of a request to run a simulation.
const maxPlayRequestBytes = 1 << 20

// newPlayHandler serves the playground page and runs its simulations. It is stateless: each request contains its own
// plan.
func newPlayHandler(page []byte, noCheckers []string, runner *challengeRunner) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		// On a cross-site navigation, start.js asks the user before it runs the plan in the URL.
		if r.Header.Get("Sec-Fetch-Site") == "cross-site" {
			_, _ = w.Write(bytes.Replace(page, []byte("<body>"), []byte("<body data-cross-site>"), 1))
			return
		}
		_, _ = w.Write(page)
	})
	mux.HandleFunc("GET /"+manifestName, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(manifest{Challenges: runner.challenges})
	})
	mux.HandleFunc("POST /build", runner.serveBuild)
	play := func(r *http.Request, request []byte) ([]byte, error) {
		if name := r.URL.Query().Get("challenge"); name != "" {
			return runner.play(r.Context(), name, request)
		}
		return sim.Play(request, noCheckers...)
	}
	turn := make(chan struct{}, 1) // run one simulation at a time, to bound memory use
	mux.HandleFunc("POST /run", func(w http.ResponseWriter, r *http.Request) {
		request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxPlayRequestBytes))
		if err != nil { // any other error means that the client has disconnected
			http.Error(w, "this plan is too large to play: the limit is 1 MiB", http.StatusRequestEntityTooLarge)
			return
		}
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
			picture, err := play(r, request)
			writePlayResponse(w, picture, err)
		case <-r.Context().Done():
		}
	})
	return sameOriginOnly(mux)
}

func writePlayResponse(w http.ResponseWriter, picture []byte, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(picture)
}

// sameOriginOnly prevents other websites from using the port through the user's browser, whether by cross-origin
// requests, framing or DNS rebinding to 127.0.0.1.
func sameOriginOnly(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = r.Host
		}
		if host != "127.0.0.1" && host != "localhost" {
			http.Error(w, "open the address that parleysim play has printed", http.StatusForbidden)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", "frame-ancestors 'none'")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}
