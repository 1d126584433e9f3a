<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.springframework.boot</groupId>
    <artifactId>spring-boot-starter-parent</artifactId>
    <version>3.5.16</version>
    <relativePath/>
  </parent>

  <groupId>seckill</groupId>
  <artifactId>seckill-example</artifactId>
  <version>1.0.0</version>
  <packaging>pom</packaging>

  <modules>
    <module>contract</module>
    <module>shop</module>
  </modules>
</project>
