// Package fdlimit asks the system how many file descriptors this process may have.
package fdlimit
