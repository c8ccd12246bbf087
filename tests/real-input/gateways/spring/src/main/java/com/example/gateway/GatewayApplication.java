package com.example.gateway;

import io.micrometer.common.KeyValue;
import io.micrometer.observation.ObservationFilter;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.gateway.filter.ratelimit.KeyResolver;
import org.springframework.context.annotation.Bean;
import org.springframework.http.server.reactive.observation.ServerRequestObservationContext;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;

@SpringBootApplication
@RestController
public class GatewayApplication {
    public static void main(String[] args) {
        SpringApplication.run(GatewayApplication.class, args);
    }

    @Bean
    KeyResolver byClient() {
        return exchange -> Mono.justOrEmpty(exchange.getRequest().getHeaders().getFirst("x-client-id"));
    }

    @Bean
    ObservationFilter clientHeader() {
        return context -> {
            if (context instanceof ServerRequestObservationContext server
                    && server.getCarrier().getHeaders().getFirst("x-client-id") instanceof String client) {
                context.addHighCardinalityKeyValue(KeyValue.of("http.request.header.x-client-id", client));
            }
            return context;
        };
    }

    @GetMapping("/fallback")
    String fallback() {
        return "fallback";
    }
}
