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

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-checkstyle-plugin</artifactId>
        <version>3.6.0</version>
        <configuration>
          <configLocation>checkstyle.xml</configLocation>
          <!-- Add each new file. -->
          <includes>
            **/Admission*.java,**/RedisConnections.java,**/*Catalog*.java,**/VersionReader.java,**/Purchases*.java,
            **/Finding.java,**/*OrderSource.java,**/PrefixedRedis.java,**/SaleSettings.java,**/FakeRedis.java
          </includes>
          <includeTestSourceDirectory>true</includeTestSourceDirectory>
          <includeResources>false</includeResources>
          <includeTestResources>false</includeTestResources>
        </configuration>
        <dependencies>
          <dependency>
            <groupId>com.puppycrawl.tools</groupId>
            <artifactId>checkstyle</artifactId>
            <version>10.26.1</version>
          </dependency>
        </dependencies>
      </plugin>
    </plugins>
  </build>
</project>
