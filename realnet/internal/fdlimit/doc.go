// Package fdlimit reports the process's file descriptor limit.
package fdlimit
