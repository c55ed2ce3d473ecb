package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"parley/cmd/parleybench/gauge"
	"parley/internal/sys/bounded"
)

// figure is a table for a page, and the runs that make it. A curve is also plotted.
// A table on files, notifications, erasure, imports or people has one run.
type figure struct {
	name string
	runs []string
}

var allFigures = []figure{
	{"failover", []string{
		"--start 3 --failover 20 --connections 1",
		"--start 3 --failover 10 --connections 64",
		"--start 3 --handover 10 --connections 64",
		"--start 3 --handover 3 --connections 64 --messages 1000000",
	}},
	{"replicas", []string{"--start 1,2,3,4,5 --duration 3s"}},
	{"connections", []string{"--start 3 --connections 1,8,64,256,1000,2000 --duration 3s"}},
	{"accounts", []string{"--start 3 --accounts 10,1000,10000,100000 --duration 3s"}},
	{"messages", []string{"--start 3 --messages 100,10000,100000,1000000 --duration 3s"}},
	{"watchers", []string{"--start 3 --rate 100 --busy 1,10,100,1000 --duration 3s"}},
	{"files-upload", []string{"--start 3 --tls --connections 1 --files upload --file-mib 1,100"}},
	{"files-latency", []string{"--start 3 --tls --connections 4 --rate 200 --files latency --uploads 0,1,4 --warmup 4s --duration 15s"}},
	{"files-memory", []string{"--start 3 --tls --connections 1 --files memory --file-mib 1024"}},
	{"files-start", []string{"--start 1 --tls --connections 32 --files start --stored-files 0,100000"}},
	{"push-channel", []string{"--start 3 --tls --connections 4 --rate 200 --push channel --service-ms 0,100 --rounds 3"}},
	{"push-silent", []string{"--start 3 --tls --connections 1 --push silent --rate 5 --rounds 5"}},
	{"sign-ins", []string{"--start 3 --tls --connections 4 --rate 200 --sign-ins 200 --rounds 5"}},
	{"scheduled-idle", []string{"--start 3 --connections 1 --size 100 --scheduled idle --waiting 0,100000 --warmup 45s --duration 60s"}},
	{"scheduled-due", []string{"--start 3 --tls --connections 4 --rate 200 --size 100 --scheduled due --waiting 5000 --duration 5s"}},
	{"erase", []string{"--start 3 --tls --connections 4 --rate 200 --size 100 --messages 100000 --erase account,retention,room --purge-after 10s"}},
	{"retention", []string{"--start 1 --connections 8 --rate 500 --retention 20s --purge-after 10s --duration 200s"}},
	{"people", []string{"people --people 500,2000,5000"}},
	{"flood", []string{"people --people 1000 --connections 32 --rate 100 --flood all --pace-large-rooms --warmup 4s --duration 4s"}},
	{"distance", []string{"--start 3 --connections 8 --rate 100 --distance 30,150 --duration 20s --failover 5"}},
	{"distance-far", []string{"--start 3 --connections 8 --rate 100 --distance 30 --far 150 --duration 20s --failover 5"}},
	{"import", []string{"--start 3 --tls --connections 4 --rate 200 --size 100 --duration 5s --import 100000"}},
}

// figures writes tables between their marks in a page, and plots into images beside it.
func figures(ctx context.Context, args []string, out io.Writer) error {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return usageError{errors.New("figures FILE [NAME…]: which page?")}
	}
	page, names := args[0], args[1:]
	var chosen []figure
	for _, f := range allFigures {
		if len(names) == 0 || slices.Contains(names, f.name) {
			chosen = append(chosen, f)
		}
	}
	if len(names) > 0 && len(chosen) != len(names) {
		return usageError{fmt.Errorf("unknown figure among %q", names)}
	}
	if marked := markedFigures(page); len(names) == 0 && len(marked) > 0 {
		chosen = marked
	}
	for _, f := range chosen {
		if err := f.make(ctx, page, out); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

// markedFigures lists the figures that a page has marks for.
func markedFigures(page string) (marked []figure) {
	text, _ := bounded.ReadFile(page, bounded.Record) // gauge.Paste reports a missing page
	for _, f := range allFigures {
		if strings.Contains(string(text), "<!-- "+f.name+" -->") {
			marked = append(marked, f)
		}
	}
	return marked
}

func (f figure) make(ctx context.Context, page string, out io.Writer) error {
	var all *sweep
	var text strings.Builder
	for _, args := range f.runs {
		if _, err := exec.LookPath("weed"); err == nil && f.name == "files-upload" {
			args += " --seaweedfs weed"
		}
		fmt.Fprintf(out, "%s: parleybench %s\n", f.name, args)
		fmt.Fprintf(&text, "`parleybench %s`  \n", args)
		o, err := parse(strings.Fields(args), out)
		if err != nil {
			return err
		}
		s := o.sweep()
		if o.table().run != nil {
			text.WriteString("\n")
			if err := s.printTable(ctx, io.MultiWriter(out, &text)); err != nil {
				return err
			}
			return gauge.Paste(page, f.name, text.String())
		}
		if err := s.run(ctx, func(r *report) { _, _ = io.WriteString(out, r.text()+"\n") }); err != nil {
			return err
		}
		if all == nil {
			all = s
			continue
		}
		all.reports = append(all.reports, s.reports...)
	}
	text.WriteString("\n" + all.markdown())
	if all.over != nil {
		image := filepath.Join("images", "cost-"+f.name+".svg")
		fmt.Fprintf(&text, "\n![throughput and latency over %s](%s)\n", all.name(), image)
		if err := os.WriteFile(filepath.Join(filepath.Dir(page), image), []byte(all.plot().SVG()), 0o644); err != nil {
			return err
		}
	}
	return gauge.Paste(page, f.name, text.String())
}
