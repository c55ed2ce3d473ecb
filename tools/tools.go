//go:build tools

// Package tools holds the generators that Parley's committed code was made with, and the checks that only CI runs.
package tools

import (
	_ "google.golang.org/grpc/cmd/protoc-gen-go-grpc"
	_ "google.golang.org/protobuf/cmd/protoc-gen-go"
)
