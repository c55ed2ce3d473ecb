//go:build !unix

package main

import "errors"

var errNoFreeze = errors.New("this system cannot freeze a process: use --fault kill or stop")

func (p *process) freeze() error { return errNoFreeze }
func (p *process) thaw() error   { return errNoFreeze }
