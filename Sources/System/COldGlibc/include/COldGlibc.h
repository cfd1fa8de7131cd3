// Nothing imports this module. The server's binary links it so that it needs no glibc newer than 2.34.
