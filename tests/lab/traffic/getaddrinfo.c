/* Prints the addresses of a name, one a line, as getaddrinfo(3) of the C library finds them. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

int main(int count, char **arguments) {
  struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
  int error = count == 2 ? getaddrinfo(arguments[1], NULL, &hints, &found) : EAI_NONAME;
  if (error) {
    puts(gai_strerror(error));
    return 1;
  }
  for (; found; found = found->ai_next) {
    char text[INET6_ADDRSTRLEN];
    if (!getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST))
      puts(text);
  }
  return 0;
}
