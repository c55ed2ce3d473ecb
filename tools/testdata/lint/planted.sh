#!/bin/sh
# .ci/lint-shell fails unless shellcheck finds the missing quotes.
ls $1
